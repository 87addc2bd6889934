# Remora mistook the new report_host for another server, and fenced its own new primary.
environment: {servers: 2, delay: 1ms} # only a lab with a network has the name
steps:
  - restart-with db1 --report-host=db1.lab.test
  - expect-replica db1
  - expect-healthy
  - expect-switchover db1
  - expect-writes
  - expect-healthy
  - expect-sql db1 SELECT NOT @@read_only
