# A frozen primary still acts as the primary when it continues. No proxy may send it a write. It has
# nothing that the new primary lacks, so it rejoins.
environment: {semi_sync: true, nodes: 3, appliers: 4}
steps:
  - idle # a thawed server executes what clients had sent
  - freeze db0
  - expect-output recovery list | failover | succeeded
  - expect-writes
  - expect-unrouted db0
  - and repair db0
  - expect-rejoin db0
  - expect-no-loss
