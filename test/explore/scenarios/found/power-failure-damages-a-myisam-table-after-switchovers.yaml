# The same damage on MySQL, after two switchovers. It was generated from seed 71024.
environment: {version: mysql-8.4, servers: 3, own_semi_sync: true, server_defaults: true, tls: true, nodes: 1, no_data_dir: true}
steps:
  - create-myisam
  - expect-readiness ready_with_loss
  - switchover
  - and settle
  - switchover
  - consume-with-acks primary for 12s
  - power-off primary,leader
