# A MySQL replica without its relay log is called stopped by hand. Found with seed 3094.
environment: {version: mysql, servers: 2, semi_sync: true}
steps:
  - lose-relay-log replica1
  - expect-writes
