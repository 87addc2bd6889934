# A restored old primary lacks transactions with its own server_id.
environment: {version: mariadb, servers: 2}
steps:
  - wait 2s
  - restore-backup primary
