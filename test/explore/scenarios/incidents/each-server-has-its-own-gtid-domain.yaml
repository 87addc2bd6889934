# Two servers have different GTID domains. After two switchovers with writes and two without, the
# fifth one failed. Each one must succeed.
# https://github.com/signal18/replication-manager/issues/266
environment: {version: mariadb, servers: 2}
steps:
  - restart-with db1 --gtid-domain-id=3
  - expect-switchover db1
  - expect-writes
  - expect-switchover db0
  - idle
  - expect-switchover db1
  - expect-switchover db0
  - expect-switchover db1
  - expect-writes
  - expect-replica db0
  - expect-no-loss
  - expect-same-rows db0
