# vitessio/vitess#18528: one replica was down long before the primary died, and the failover failed
# because of it. The sidecars restart, so that none has read that replica.
environment: {servers: 4, nodes: 3}
steps:
  - kill db1
  - restart sidecar1
  - restart sidecar2
  - restart sidecar3
  - expect-writes
  - kill primary
  - expect-writes
