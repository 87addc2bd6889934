# Open sessions keep their privileges, so the probes noticed nothing.
environment: {version: mariadb, servers: 2}
steps:
  - revoke db1
  - expect-readiness not_ready
  - and repair db1
