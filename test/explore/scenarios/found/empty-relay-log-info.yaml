# A power failure has emptied relay-log.info. MariaDB shows stopped threads, and no error.
environment: {version: mariadb, servers: 2, semi_sync: true, nodes: 1}
steps:
  - empty-relay-info replica1
  - expect-replica replica1
