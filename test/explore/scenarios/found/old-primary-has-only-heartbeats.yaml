# An idle primary writes heartbeats that no replica receives. It rejoins by itself.
environment: {version: mariadb}
steps:
  - idle for 12s
  - and cut-from-servers primary for 5s
  - and wait 3s
  - kill primary for 4s
  - settle
  - expect-replica old-primary
