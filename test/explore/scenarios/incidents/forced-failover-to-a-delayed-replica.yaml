# The only replica is delayed by an hour, and an operator forces the failover to it.
environment: {servers: 2}
steps:
  - delay db1
  - idle
  - kill db0
  - expect-finding db0 DeadMaster
  - expect-command failover main --yes | exit code 0
  - expect-primary db1
  - expect-writes
  - expect-no-loss
