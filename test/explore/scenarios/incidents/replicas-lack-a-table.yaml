# The primary has a table that was never logged. The doubt survives a failover, and ends when the
# servers get the table.
environment: {semi_sync: true}
steps:
  - expect-readiness ready
  - sql db0 SET sql_log_bin=0; CREATE TABLE lab.invoices (id INT PRIMARY KEY)
  - expect-readiness ready_with_loss
  - expect-refusal db1 lab.invoices
  - expect-command server confirm-data main {db1} | exit code 3 | lab.invoices
  - kill db0
  - expect-writes
  - expect-output recovery show main-1 | possibly rows or tables | lab.invoices
  - expect-finding db1 DataInDoubt
  - expect-finding db2 DataInDoubt
  - sql primary CREATE TABLE IF NOT EXISTS lab.invoices (id INT PRIMARY KEY)
  - expect-output status -v | !lab.invoices
