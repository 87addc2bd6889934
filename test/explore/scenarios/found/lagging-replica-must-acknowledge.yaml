# A lagging replica restarts, so it no longer acknowledges. Then the other replica dies.
environment: {version: mariadb, semi_sync: true, options: --slave-run-triggers-for-rbr=YES}
steps:
  - >-
    sql db1 SET sql_log_bin=0; CREATE TRIGGER lab.pace BEFORE INSERT ON lab.writes FOR EACH ROW
    SET @x = SLEEP(IF(@@read_only AND @@global.max_error_count=64, 0.4, 0))
  - wait 12s
  - restart db1
  - wait 4s
  - kill db2
  - expect-writes
  - sql db1 SET GLOBAL max_error_count=65
