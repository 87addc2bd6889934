# Its proxy is silent. Under async, both replicas must leave the old primary before the promotion.
environment: {nodes: 3, shared_hosts: true}
steps:
  - power-off primary
  - expect-writes
