# Two clusters behind the same ProxySQLs. Remora only observes the second one at first.
node: node1 # the only line that differs between the nodes
nodes:
  - {name: node1, raft: 10.0.0.11:3031, api: 10.0.0.11:3030}
  - {name: node2, raft: 10.0.0.12:3031, api: 10.0.0.12:3030}
  - {name: node3, raft: 10.0.0.13:3031, api: 10.0.0.13:3030}
data_dir: /var/lib/remora
lease: {file: /run/remora/lease}
secret: {file: /etc/remora/secret}
mysql:
  user: remora
  password: {file: /etc/remora/mysql}
  replication_user: repl
  replication_password: {file: /etc/remora/replication}
proxysql:
  admin: 127.0.0.1:6032
  password: {file: /etc/remora/proxysql}
policy: {anti_flap: 30m}
clusters:
  main:
    seeds: [10.0.1.21:3306, 10.0.1.22:3306, 10.0.1.23:3306]
    hostgroups: {writer: 10, reader: 20}
  reports:
    mode: observe
    seeds: [10.0.1.31:3306]
    hostgroups: {writer: 30, reader: 40}
    policy: {failover: manual}
