# The ledger is lost, the primary restarts read-only, and a replica has an errant transaction. The
# status must name the server to make writable.
environment: {version: mysql-8.4, semi_sync: true, no_data_dir: true}
steps:
  - kill sidecars
  - flush replica1
  - kill primary
