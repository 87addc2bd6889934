# A voter that has lost its ledger cannot vote. The status must name the node that restores the
# majority.
environment: {version: mariadb, servers: 3, semi_sync: true, nodes: 3, proxysql: usual, no_data_dir: true}
steps:
  - cut-from-nodes follower
  - power-off primary,leader for 10s
