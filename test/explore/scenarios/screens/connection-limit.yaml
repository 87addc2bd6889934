# Slow statements take all connections of the primary.
environment: {version: mariadb, semi_sync: true}
steps:
  - run db0 SELECT SLEEP(30)
  - and run db0 SELECT SLEEP(30)
  - and run db0 SELECT SLEEP(30)
  - and run db0 SELECT SLEEP(30)
  - and run db0 SELECT SLEEP(30)
  - and run db0 SELECT SLEEP(30)
  - and run db0 SELECT SLEEP(30)
  - and run db0 SELECT SLEEP(30)
  - and run db0 SET GLOBAL max_connections=500+SLEEP(25)
  - sql db0 SET GLOBAL max_connections=10
  - expect-status root is running
  - expect-next read connection-limit
  - wait 25s
