# cybozu-go/moco#813, the planned change: a commit waits for two of three replicas, and two have
# stopped. MariaDB always waits for one.
environment: {version: mysql, servers: 4, semi_sync: true, policy: 'wait_count: 2, switchover: {grace_period: 1s}'}
steps:
  - stop-receiver db2,db3
  - expect-finding db0 PrimarySemiSyncBlocked
  - expect-switchover db1
  - expect-writes
  - expect-no-loss
