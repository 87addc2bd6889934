# The replicas refuse the application, so they get no reads.
# `cluster manage` must not wait for them.
environment: {version: mysql-8.0, replica_version: mysql-8.4, native_password: true}
steps:
  - expect-writes
