# The application cannot log in to the new primary.
environment: {version: mysql-8.0, replica_version: mysql-8.4, servers: 2, native_password: true}
steps:
  - wait 6s
  - kill primary
  - expect-advice repair_account
  - expect-writes
