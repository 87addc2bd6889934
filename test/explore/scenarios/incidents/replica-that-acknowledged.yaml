# openark/orchestrator#1312: one semi-sync replica has executed less and received more. The other
# one has lost the connection to the primary and does not notice.
environment: {semi_sync: true, server_defaults: true}
steps:
  - lock-table db1
  - cut-from-primary db2
  - kill primary
  - expect-writes
  - expect-no-loss
