# This is hung-storage.yaml on MySQL.
environment: {version: mysql-8.4}
steps:
  - stall-disk primary
