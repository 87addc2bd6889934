# A failover under async has lost transactions, and the old primary has returned with them.
environment: {version: mariadb}
steps:
  - cut-from-primary replicas for 15s
  - wait 2s
  - kill db0 for 16s
  - expect-writes
  - expect-next review_saved lost-transactions
