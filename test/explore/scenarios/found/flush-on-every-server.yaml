# After FLUSH on the replicas, no remedy works when the primary dies. Found with seed 114.
environment: {version: mysql, semi_sync: true}
steps:
  - flush servers
  - stop primary
