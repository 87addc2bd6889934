# A writable replica keeps the primary read-only, and the policy forbids its repair.
environment: {version: mariadb, policy: 'repair: {writable_replica: false}'}
steps:
  - sql db0 SET GLOBAL read_only=1
  - sql db1 SET GLOBAL read_only=0
  - wait 4s
  - expect-advice set_read_only
  - expect-advice set_writable
  - expect-writes
  - expect-output recovery list | outage | at least
