# The application cannot log in to the new primary, and the status says that it can write. Found
# with seed 4.
environment: {version: mysql-8.0, replica_version: mysql-8.4, servers: 2, native_password: true}
steps:
  - switchover
