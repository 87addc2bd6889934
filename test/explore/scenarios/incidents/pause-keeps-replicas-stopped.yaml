# https://github.com/patroni/patroni/issues/2834: a replica that was stopped by hand during a pause
# is started again. https://github.com/patroni/patroni/issues/3499: the same after both servers were
# stopped. Here the replication is stopped, and the sidecar restarts as well. The policy starts
# stopped replication, but only after the pause. KILL is allowed, because Remora ends its own old
# session when it renews the leader's lock.
environment: {semi_sync: true, policy: 'repair: {stopped: start, grace: 2s}'}
steps:
  - expect-command pause main --reason test | exit code 0
  - sql db1,db2 SET GLOBAL log_output='TABLE'; SET GLOBAL general_log=1
  - and sql db1 STOP REPLICA SQL_THREAD
  - and idle
  - stop db0
  - expect-output status -v | Skipped | failover from
  - and sql db2 STOP REPLICA
  - and restart sidecar1
  - and repair db0
  - expect-output status -v | exit code 2 | remora cluster set-writable main
  - and wait 5s
  - >-
    expect-sql db1,db2 SELECT MAX(event_time) > NOW() - INTERVAL 2 SECOND FROM mysql.general_log WHERE
    user_host LIKE 'remora%'
  - >-
    expect-sql db1,db2 SELECT COUNT(*) = 0 FROM mysql.general_log WHERE user_host LIKE 'remora%' AND
    CONVERT(argument USING utf8mb4) REGEXP '^(START|STOP|RESET|CHANGE|SET GLOBAL)'
  - expect-command resume main | exit code 0
  - expect-writes
  - expect-replica replicas
