# A replica has lost its relay log, and the printed START SLAVE fails. Found with seed 18.
environment: {version: mariadb, servers: 2, semi_sync: true}
steps:
  - lose-relay-log replica1
