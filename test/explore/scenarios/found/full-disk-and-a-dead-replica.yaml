# A fence that was caused by an outdated ledger stayed soft, so old sessions went on writing.
environment: {version: mariadb, nodes: 3}
steps:
  - fill-disk sidecar3
  - kill db2
  - wait 12s
  - repair db2
  - wait 5s
  - restart proxy3
  - wait 12s
