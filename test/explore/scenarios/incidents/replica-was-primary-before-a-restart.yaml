# vitessio/vitess#12023: the only replica was the primary once. Its own old transactions are no
# reason against its promotion. The sidecar is down when the primary dies.
environment: {servers: 2, policy: 'anti_flap: 0s'}
steps:
  - expect-switchover db1
  - idle
  - kill sidecar1
  - and kill db1
  - and repair sidecar1
  - expect-primary db0
  - expect-writes
  - repair db1
  - expect-replica db1
  - expect-no-loss
  - expect-same-rows db1
