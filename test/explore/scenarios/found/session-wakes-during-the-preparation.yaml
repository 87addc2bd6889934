# A session is pinned by its last INSERT, and continues to write while the switchover waits for it.
environment: {version: mariadb, servers: 2, nodes: 1}
steps:
  - idle for 4s
  - switchover
  - idle for 5s
  - switchover
  - idle for 6s
  - switchover
