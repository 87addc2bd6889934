# percona/percona-server-mysql-operator#1223: everything restarts, and the primary still has the
# configuration of a replica. Its SQL thread starts by itself. It is the primary all the same.
# With the default policy, Remora keeps the primary of a ring read-only, and prints a remedy.
environment: {servers: 2, policy: 'repair: {ring: break}'}
steps:
  - idle
  - kill sidecar1
  - and replicate db0 db1
  - and sql db0 STOP REPLICA IO_THREAD
  - and kill servers
  - and repair servers
  - and repair sidecar1
  - expect-writes
  - expect-primary db0
  - expect-same-rows db1
