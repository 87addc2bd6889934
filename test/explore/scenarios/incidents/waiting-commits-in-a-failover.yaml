# cybozu-go/moco#813: commits wait for an acknowledgement when the failover begins. On MySQL, KILL
# does not end them.
environment: {semi_sync: true}
steps:
  - stop-receiver replicas
  - failover
  - expect-writes
  - expect-no-loss
  - wait 5s
  - follow-advice
  - expect-replica db0
