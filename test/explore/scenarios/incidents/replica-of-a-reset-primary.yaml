# Somebody types RESET MASTER on the primary. Replicas of MariaDB skip new transactions under the
# numbers that they know.
environment: {servers: 2}
steps:
  - reset-logs db0
  - expect-finding db0 PrimaryHistoryShortened
  - expect-finding db1 ReplicaIncomplete
  - wait 6s # the numbers meet again
  - expect-finding db1 ReplicaIncomplete
  - expect-command switchover main --yes | exit code 3
