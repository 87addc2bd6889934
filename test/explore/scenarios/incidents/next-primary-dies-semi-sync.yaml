# cybozu-go/moco#370: the next primary dies right after a failover. Its replicas have received
# nothing from it yet. The first primary returns, so that somebody can acknowledge.
environment: {semi_sync: true, nodes: 3, policy: 'anti_flap: 0s'}
steps:
  - idle
  - kill primary
  - repair db0
  - expect-replica db0
  - wait 3s
  - kill primary
  - expect-writes
  - expect-no-loss
