# A replica that is delayed on purpose must neither hold up a failover nor get reads.
# https://github.com/openark/orchestrator/issues/1408
environment: {version: mariadb, servers: 4, semi_sync: true, policy: 'lag: {max: 2s}'}
steps:
  - sql db1 STOP SLAVE; CHANGE MASTER TO MASTER_DELAY=3600; START SLAVE
  - wait 4s
  - and stop db0
  - expect-writes
  - and expect-no-loss
  - and expect-same-rows db2,db3
