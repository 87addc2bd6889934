# A trigger makes the appliers slower than the clients. Only throttling completes the switchover.
environment: {version: mariadb, semi_sync: true, options: --slave-run-triggers-for-rbr=YES}
steps:
  - sql replicas SET sql_log_bin=0; CREATE TRIGGER lab.pace BEFORE INSERT ON lab.writes FOR EACH ROW SET @x =
    SLEEP(IF(@@read_only, 0.08, 0))
  - expect-output switchover main --to {db1} --dry-run | --throttle would slow down
  - expect-command switchover main --to {db1} | exit code 3 | Add --throttle
  - expect-command switchover main --to {db1} --throttle | exit code 0 | Writes are slowed down
  - sql db1,db2 SET sql_log_bin=0; DROP TRIGGER lab.pace
  - expect-primary db1
  - expect-no-errors sidecar1
  - expect-command status | !Reverted
