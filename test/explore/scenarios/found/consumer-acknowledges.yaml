# A binary log consumer acknowledges commits that no replica has.
environment: {version: mariadb, semi_sync: true}
steps:
  - consume-with-acks primary
  - wait 2s
  - stop-receiver replicas
  - kill primary for 3s
