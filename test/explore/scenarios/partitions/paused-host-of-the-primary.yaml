# Its proxy continues with the old route. Semi-sync keeps one writer.
environment: {semi_sync: true, nodes: 3, shared_hosts: true}
steps:
  - pause-host primary
  - expect-writes
  - repair db0
  - wait 3s
  - expect-no-loss
