# https://github.com/cybozu-go/moco/issues/419: after a short interruption, the replicas were read
# a moment after the primary. They seemed to have errant transactions, and stopped replicating.
environment: {semi_sync: true, nodes: 3, policy: "anti_flap: 0s"}
steps:
  - isolate primary for 100ms
  - expect-writes
  - isolate primary for 300ms
  - expect-writes
  - isolate primary for 600ms
  - expect-writes
  - isolate primary for 1500ms
  - expect-writes
  - expect-command events | exit code 0 | !Errant | !errant
  - expect-no-loss
