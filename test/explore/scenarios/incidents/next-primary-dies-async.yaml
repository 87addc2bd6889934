# cybozu-go/moco#370: the next primary dies right after a failover. Its replicas have received
# nothing from it yet.
environment: {nodes: 3, policy: 'anti_flap: 0s'}
steps:
  - idle
  - kill primary
  - expect-replica db2
  - expect-status Degraded
  - kill primary
  - expect-writes
  - expect-no-loss
