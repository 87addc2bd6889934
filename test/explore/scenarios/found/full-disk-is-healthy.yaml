# The disk of the primary is full, and the status says that clients can write. Found with seed 16.
environment: {version: mariadb}
steps:
  - fill-disk primary
