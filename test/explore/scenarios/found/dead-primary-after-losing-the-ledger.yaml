# All sidecars lose their ledger, and the primary fails before they start again.
environment: {version: mariadb, servers: 3, semi_sync: true, nodes: 3, proxysql: usual, no_data_dir: true}
steps:
  - kill sidecars for 8s
  - freeze primary
