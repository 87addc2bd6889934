# The servers lose their power one after the other under async, so that a failover begins before the
# last one stops. That one is behind and boots first. The replica that has everything is given time
# to return.
environment: {servers: 3}
steps:
  - sql db2 STOP REPLICA IO_THREAD
  - idle
  - expect-same-rows db1
  - freeze proxy1 # the failover waits for it
  - and kill db0,db1
  - >-
    expect-status "recovery": {
  - and kill db2
  - and repair db2
  - and repair proxy1
  - expect-status has just started and is missing
  - and repair db1
  - expect-writes
  - expect-primary db1
