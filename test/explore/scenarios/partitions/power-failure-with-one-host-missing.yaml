# All hosts lose power, and one with a replica stays off.
environment: {semi_sync: true, nodes: 3, shared_hosts: true}
steps:
  - power-off servers
  - repair db0,db1
  - expect-writes
  - expect-primary db0
  - expect-no-loss
