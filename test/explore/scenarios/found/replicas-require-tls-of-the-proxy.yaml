# The pool of the proxy hides this until a new connection is needed.
environment: {version: mysql-8.4, semi_sync: true, tls: true}
steps:
  - expect-readiness ready
  - sql db1,db2 SET GLOBAL require_secure_transport=ON
  - expect-readiness not_ready
  - expect-status use_ssl=0
  - restart db1,db2
  - expect-readiness ready
