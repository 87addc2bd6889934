# A replica with the server_id of the primary skips its transactions, and can be promoted. Found
# with seed 359.
environment: {version: mysql, semi_sync: true}
steps:
  - restart-with replica1 --server-id=1
  - kill primary
