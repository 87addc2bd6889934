# A restarted replica can catch up only if the writes are slowed down.
environment: {version: mariadb, semi_sync: true, options: --slave-run-triggers-for-rbr=YES,
  policy: 'switchover: {throttle: true}'}
steps:
  - sql replicas SET sql_log_bin=0; CREATE TRIGGER lab.pace BEFORE INSERT ON lab.writes FOR EACH ROW SET @x =
    SLEEP(IF(@@read_only, 0.06, 0))
  - wait 3s
  - rolling-restart
  - wait 30s
  - expect-operation
  - sql db1,db2 SET sql_log_bin=0; DROP TRIGGER lab.pace
  - expect-no-errors sidecar1
