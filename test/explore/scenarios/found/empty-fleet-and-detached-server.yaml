# A new fleet does not adopt a cluster with a detached server. The status must say what to do.
environment: {version: mysql-8.4, nodes: 1, semi_sync: true, no_data_dir: true}
steps:
  - kill leader
  - sql replica1 STOP REPLICA; RESET REPLICA ALL
  - repair sidecars
