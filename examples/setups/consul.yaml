# No ProxySQL: clients find the primary through Consul. See
# docs/optional/consul.md#without-proxysql.
node: node1 # the only line that differs between the nodes
nodes:
  - {name: node1, raft: 10.0.0.11:3031, api: 10.0.0.11:3030, witness: true}
  - {name: node2, raft: 10.0.0.12:3031, api: 10.0.0.12:3030, witness: true}
  - {name: node3, raft: 10.0.0.13:3031, api: 10.0.0.13:3030, witness: true}
data_dir: /var/lib/remora
lease: {file: /run/remora/lease}
secret: {file: /etc/remora/secret}
mysql:
  user: remora
  password: {file: /etc/remora/mysql}
  replication_user: repl
  replication_password: {file: /etc/remora/replication}
consul:
  - addresses: [127.0.0.1:8500, 10.0.0.12:8500]
clusters:
  main:
    seeds: [10.0.1.21:3306, 10.0.1.22:3306, 10.0.1.23:3306]
    policy: {durability: semi_sync}
