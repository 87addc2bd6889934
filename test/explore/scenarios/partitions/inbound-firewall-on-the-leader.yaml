# The leader can send, but hears nobody. It must resign, so that a failover is possible.
environment: {semi_sync: true, nodes: 3, shared_hosts: true}
steps:
  - lead sidecar3
  - block-incoming sidecar3 api
  - and wait 5s
  - expect-no-errors sidecar1,sidecar2
  - kill db0
  - expect-writes
  - expect-no-loss
