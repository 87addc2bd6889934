# The only replica has lost its GTIDs, but not its rows.
environment: {version: mysql-8.4, servers: 2}
steps:
  - wait 6s
  - idle for 8s
  - purge-logs servers
  - reset-logs replica1
  - kill primary
  - expect-advice restore_gtids
  - expect-remedy
