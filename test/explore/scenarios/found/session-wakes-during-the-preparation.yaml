# A session is pinned by its last INSERT, and continues to write while the switchover waits for it.
# The result depends on the moment at which it wakes up, so the idle times differ.
environment: {version: mysql-8.0, servers: 2, nodes: 1, delay: 1ms}
steps:
  - idle for 4000ms
  - switchover
  - idle for 4025ms
  - switchover
  - idle for 4050ms
  - switchover
  - idle for 4075ms
  - switchover
  - idle for 4100ms
  - switchover
  - idle for 4125ms
  - switchover
  - idle for 4150ms
  - switchover
  - idle for 4175ms
  - switchover
