# A replica restarts without read_only, and ProxySQL sent writes to it. It must get no writes, and
# remain a replica and a candidate.
# https://github.com/sysown/proxysql/issues/4515
environment: {version: mariadb, proxysql: usual}
steps:
  - restart-with db2 --read-only=0
  - wait 5s
  - expect-primary db0
  - expect-replica db2
  - expect-same-rows db2
  - expect-no-recovery
  - expect-switchover db2
  - expect-writes
  - expect-no-loss
