# The advised clone deletes rows that only the replica has. Found with seed 14.
environment: {version: mariadb, servers: 2, fast_disks: true}
steps:
  - power-off primary,leader for 3s
