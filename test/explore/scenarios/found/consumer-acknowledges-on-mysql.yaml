# This is consumer-acknowledges.yaml on MySQL.
environment: {version: mysql-8.4, semi_sync: true}
steps:
  - consume-with-acks primary
  - wait 2s
  - stop-receiver replicas
  - kill primary for 3s
