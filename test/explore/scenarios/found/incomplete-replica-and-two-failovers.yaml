# db2 has skipped rows. A second failover must not promote it before it is measured again.
environment: {version: mariadb, chain: true, options: --gtid-strict-mode=0, policy: 'anti_flap: 0s'}
steps:
  - stop db2
  - reset-logs db1
  - wait 3s
  - repair db2
  - expect-finding db2 ReplicaIncomplete
  - kill db0
  - and expect-primary db1
  - and wait 300ms
  - and kill db1
  - and wait 8s
