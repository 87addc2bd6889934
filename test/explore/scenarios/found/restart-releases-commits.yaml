# MySQL confirms waiting commits when it shuts down. Found with seed 552.
environment: {version: mysql, semi_sync: true}
steps:
  - stop-receiver replicas
  - stop primary for 3s
