# A primary loses unsynced rows that no replica has, and nothing reports that. Found with seed 279.
environment: {version: mariadb, servers: 2, fast_disks: true}
steps:
  - stop-receiver replica1
  - power-off primary,leader for 3s
