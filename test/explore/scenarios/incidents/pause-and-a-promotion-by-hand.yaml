# https://github.com/patroni/patroni/pull/2776: during a pause somebody promotes a replica by hand
# and stops the primary. After the pause the old primary does not find its place.
environment: {servers: 3}
steps:
  - expect-command pause main --reason test | exit code 0
  - and stop db0
  - and sql db1 STOP REPLICA; RESET REPLICA ALL; SET GLOBAL read_only=0
  - expect-output status -v | exit code 2 | NOBODY CAN WRITE | remora failover main
  - expect-output failover main --yes --to {db1} | exit code 3 | does not replicate | even if the primary is dead
  - and replicate db1 db0
  - expect-output failover main --yes --to {db1} | exit code 0
  - expect-writes
  - and repair db0
  - expect-command resume main | exit code 0
  - expect-replica replicas
  - expect-no-loss
  - expect-same-rows replicas
