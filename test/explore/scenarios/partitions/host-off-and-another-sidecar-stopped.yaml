# The fleet has no leader for a minute, and one replica is missing.
environment: {semi_sync: true, nodes: 3, shared_hosts: true}
steps:
  - power-off db2
  - wait 5s
  - stop sidecar2 for 60s
  - and settle
  - wait 5s
  - expect-no-errors sidecar1,sidecar2
