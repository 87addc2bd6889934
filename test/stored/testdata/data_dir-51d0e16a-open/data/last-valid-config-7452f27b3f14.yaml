node: node1
data_dir: /var/lib/remora
commands:
nodes:
    - {name: node1, raft: "127.0.0.1:28920", api: "127.0.0.1:18349"}
    - {name: node2, raft: "127.0.0.1:15732", api: "127.0.0.1:29592"}
    - {name: node3, raft: "127.0.0.1:27233", api: "127.0.0.1:20276"}
mysql:
    user: remora
    password: {env: REMORA_MYSQL_PASSWORD}
    replication_user: repl
    replication_password: {env: REMORA_REPLICATION_PASSWORD}
discovery: {allow: ["*"]}
proxysql:
    drain_time: 100ms
    admin: "127.0.0.1:29089"
    user: admin
    password: {env: REMORA_PROXYSQL_PASSWORD}
    timeout: 1s
lease: {ttl: 10s, fence_time: 500ms}
log: {level: info}
secret: {file: /etc/remora/secret}
raft: {election_timeout: 3s}
policy:
    detection: {timeout: 2s, max_age: 3s}
clusters:
    main:
        seeds: ["127.0.0.1:17886"]
        hostgroups: {writer: 10, reader: 20}
        policy:
            anti_flap: 0s
            readers: {max_queue: 25}
            durability: semi_sync
