# https://github.com/openark/orchestrator/pull/665: disabled recoveries also prevent what an
# operator asks for. In a paused cluster, a switchover leaves nothing to do that the pause would
# prevent.
environment: {semi_sync: true}
steps:
  - expect-command pause main --reason test | exit code 0
  - expect-switchover db1
  - expect-output status -v | clients can write | !Skipped
  - idle
  - kill db1
  - expect-output status -v | Skipped | failover from
  - expect-output failover main --yes | exit code 0
  - expect-output status -v | clients can write | !Skipped
  - expect-writes
  - and repair db1
  - expect-command resume main | exit code 0
  - expect-replica replicas
  - expect-no-loss
  - expect-same-rows replicas
