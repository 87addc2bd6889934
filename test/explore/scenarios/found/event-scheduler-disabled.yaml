# The query for the scheduled events fails on db1. It must still count as a semi-sync replica.
environment: {version: mariadb, semi_sync: true}
steps:
  - restart-with db1 --event-scheduler=DISABLED
  - wait 5s
  - kill primary
  - expect-writes
  - expect-no-loss
