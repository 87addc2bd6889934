# The servers use semi-sync, and the policy says async.
# A failover beside a dead replica turned it off.
environment: {version: mariadb, servers: 3, own_semi_sync: true}
steps:
  - kill db2 for 12s
  - wait 3s
  - kill db0 for 8s
  - expect-primary db1
  - expect-writes
