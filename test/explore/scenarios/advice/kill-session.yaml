# A dump holds a lock on the table of the application.
environment: {version: mysql-8.4}
steps:
  - lock-table primary
  - expect-advice kill_session
  - expect-writes
