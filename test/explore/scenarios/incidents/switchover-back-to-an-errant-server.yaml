# mariadb-operator/mariadb-operator#1669: after a switchover, the old primary logs an errant
# transaction. It cannot become the primary again until that is reverted.
environment: {servers: 2}
steps:
  - expect-switchover db1
  - write-directly db0
  - expect-finding db0 ErrantGTIDStructureWarning
  - expect-refusal db0 did not write
  - follow-advice
  - expect-replica db0
  - expect-switchover db0
  - expect-switchover db1
  - expect-no-loss
  - expect-same-rows db0
