# Both replicas stop with error 1032 in a parallel worker. The screen must name the table.
environment: {version: mysql-8.4, semi_sync: true, appliers: 4}
steps:
  - sql db0 CREATE TABLE lab.orders (id INT PRIMARY KEY, n INT); INSERT INTO lab.orders VALUES (1, 0)
  - expect-same-rows replicas
  - sql replicas SET sql_log_bin=0; SET GLOBAL super_read_only=0; DELETE FROM lab.orders; SET GLOBAL
    super_read_only=1
  - sql db0 UPDATE lab.orders SET n=1
  - wait 3s
  - expect-status on table lab.orders
  - expect-next read missing-row
  - sql replicas SET sql_log_bin=0; SET GLOBAL super_read_only=0; INSERT INTO lab.orders VALUES (1, 0); SET
    GLOBAL super_read_only=1; START REPLICA
