# Open sessions keep their privileges, so the probes noticed nothing.
environment: {version: mariadb, servers: 2}
steps:
  - revoke db1 for 25s
  - expect-readiness not_ready
