# A new fleet finds a detached server with a transaction of its own.
environment: {version: mariadb, no_data_dir: true}
steps:
  - kill leader
  - sql db1 STOP REPLICA; RESET REPLICA ALL
  - write-directly db1
  - repair sidecars
  - expect-advice exclude_server
  - expect-writes
