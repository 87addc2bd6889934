# Two members and one proxy go on without the leader. The status must not say that nobody can write.
environment: {servers: 3, group: galera, nodes: 3}
steps:
  - cut-site primary,replica1,leader for 25s
