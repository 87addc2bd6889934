# The pool of the proxy hides this until a new connection is needed.
environment: {version: mysql-8.4, semi_sync: true}
steps:
  - expect-readiness ready
  - sql primary ALTER USER app@'%' IDENTIFIED BY 'changed-secret'
  - expect-readiness not_ready
  - expect-status mysql_users
  - sql primary ALTER USER app@'%' IDENTIFIED BY 'app-secret'
  - expect-readiness ready
