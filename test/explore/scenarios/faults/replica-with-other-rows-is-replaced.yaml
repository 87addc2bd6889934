# GTIDs do not show a changed row, so a clone is refused. The steps of "Rebuild a replica" work.
environment: {semi_sync: true}
steps:
  - sql primary CREATE TABLE lab.drift (id INT PRIMARY KEY); INSERT INTO lab.drift VALUES (1)
  - expect-sql db2 SELECT COUNT(*) FROM lab.drift
  - sql db2 SET sql_log_bin=0; DELETE FROM lab.drift
  - expect-command server rejoin main {db2} --clone --yes | exit code 3
  - replace-server db2
  - expect-operation
  - expect-replica db2
  - expect-sql db2 SELECT COUNT(*) FROM lab.drift
