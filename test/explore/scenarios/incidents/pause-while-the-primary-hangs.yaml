# https://github.com/percona/orchestrator/pull/51: all recoveries are disabled, and the tool
# restarts the replication of all replicas because the primary does not answer.
environment: {servers: 3}
steps:
  - expect-command pause main --reason test | exit code 0
  - sql db1,db2 SET GLOBAL log_output='TABLE'; SET GLOBAL general_log=1
  - and freeze db0
  - expect-output status -v | Skipped | failover from
  - and wait 10s
  - >-
    expect-sql db1,db2 SELECT MAX(event_time) > NOW() - INTERVAL 2 SECOND FROM mysql.general_log WHERE
    user_host LIKE 'remora%'
  - >-
    expect-sql db1,db2 SELECT COUNT(*) = 0 FROM mysql.general_log WHERE user_host LIKE 'remora%' AND
    CONVERT(argument USING utf8mb4) REGEXP '^(START|STOP|RESET|CHANGE|KILL|SET GLOBAL)'
  - and repair db0
  - expect-writes
  - expect-output status -v | exit code 0 | !Skipped
  - expect-command resume main | exit code 0
  - expect-writes
  - expect-no-recovery
