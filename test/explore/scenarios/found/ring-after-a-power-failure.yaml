# Two servers replicate from each other. A power failure damages master.info. The ledger is lost.
environment: {version: mariadb, servers: 3, no_data_dir: true}
steps:
  - sql db0 CREATE TABLE lab.p (h VARCHAR(60) PRIMARY KEY, p INT); INSERT INTO lab.p VALUES (@@report_host, @@port)
  - switchover-to db1
  - kill sidecar1
  - >-
    and sql db1 SELECT CONCAT('CHANGE MASTER TO MASTER_USE_GTID=current_pos, MASTER_SSL=0,
    MASTER_CONNECT_RETRY=1, MASTER_USER=''repl'', MASTER_PASSWORD=''repl-secret'', MASTER_HOST=', QUOTE(h), ',
    MASTER_PORT=', p) INTO @s FROM lab.p; PREPARE s FROM @s; EXECUTE s; START REPLICA
  - power-off servers for 2s
  - settle
  - repair sidecar1
