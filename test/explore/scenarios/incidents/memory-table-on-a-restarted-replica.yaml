# A restarted replica logs the emptying of a MEMORY table with its own GTID. When that log has
# expired, no server can replicate from it. A failover must succeed, and the advice must restore all
# replicas.
# https://github.com/mysql/mysql-server/pull/237
environment: {version: mysql-8.0}
steps:
  - sql db0 CREATE TABLE lab.scratch (id INT PRIMARY KEY) ENGINE=MEMORY; INSERT INTO lab.scratch VALUES (1)
  - expect-same-rows db1
  - restart db1
  - sql db1 SELECT * FROM lab.scratch
  - and purge-logs db1
  - wait 5s
  - idle
  - kill db0
  - expect-writes
  - expect-no-loss
  - repair db0
  - wait 5s
  - follow-advice
  - expect-replica replicas
