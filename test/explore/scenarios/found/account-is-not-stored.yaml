# The replicas got their account with START REPLICA only.
# A repair stopped and started them without it.
environment: {version: mysql, servers: 3, semi_sync: true}
steps:
  - unstore-account db1
  - and unstore-account db2
  - expect-switchover db1
  - expect-writes
