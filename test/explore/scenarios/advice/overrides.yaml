# Remora undoes what a person did, and says so.
environment: {version: mariadb, semi_sync: true, policy: 'repair: {stopped: start, grace: 1s}'}
steps:
  - expect-readiness ready
  - expect-command status | !Reverted
  - sql db1 STOP REPLICA
  - expect-output status | Replication was stopped on {db1} | remora replica stop
  - sql db0 SET GLOBAL rpl_semi_sync_master_enabled=0
  - expect-output status | Semi-sync was disabled on {db0} | remora pause
  - expect-readiness ready
  - kill primary
  - expect-output status | News Failed over from {db0}
