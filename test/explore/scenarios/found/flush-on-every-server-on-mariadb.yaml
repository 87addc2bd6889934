# This is flush-on-every-server.yaml on MariaDB.
environment: {version: mariadb, semi_sync: true}
steps:
  - flush servers
  - stop primary
