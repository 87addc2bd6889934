# A new fleet does not adopt a cluster with a detached server.
environment: {version: mysql-8.4, semi_sync: true, no_data_dir: true}
steps:
  - kill leader
  - sql replica1 STOP REPLICA; RESET REPLICA ALL
  - repair sidecars
  - expect-advice attach_by_hand
  - expect-writes
