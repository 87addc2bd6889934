# A tool writes to the old primary after a switchover. The next failover is refused. Found with seed
# 334.
environment: {version: mariadb, semi_sync: true}
steps:
  - privileged-tool primary
  - switchover
  - kill primary
