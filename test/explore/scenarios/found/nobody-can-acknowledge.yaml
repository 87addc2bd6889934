# The only candidate has purged what the other replica lacks.
environment: {version: mysql, semi_sync: true}
steps:
  - stop-receiver replica2
  - wait 2s
  - purge-logs replica1
  - expect-status cannot fail over right now
  - kill primary
