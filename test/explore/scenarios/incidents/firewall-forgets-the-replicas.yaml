# Neither side knows that the connections are dead. A reconnect ends the outage.
environment: {version: mariadb, semi_sync: true}
steps:
  - lose-connection replicas
  - wait 3s
  - expect-writes
  - expect-no-recovery
