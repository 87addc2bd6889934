# The replication account's password is changed everywhere but in Remora's configuration. A
# switchover would cost the new primary all replicas, and is refused.
environment: {servers: 3}
steps:
  - change-password servers repl
  - expect-command switchover main | !exit code 0 | replication account
  - expect-command doctor main | rejects the replication account
  - expect-finding db0 ReplicationLogInRefused
