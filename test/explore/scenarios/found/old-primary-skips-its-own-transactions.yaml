# A restored old primary skips the transactions with its own server_id. Found with seed 378.
environment: {version: mysql, servers: 2}
steps:
  - wait 2s
  - restore-backup primary
