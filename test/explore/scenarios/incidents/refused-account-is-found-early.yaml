# Remora's account is refused, but its open sessions continue. That is detected before the account
# is needed.
environment: {servers: 3}
steps:
  - change-password servers remora
  - expect-finding db1 LogInRefused
  - expect-command switchover main --dry-run | !exit code 0 | can no longer log in
  - and kill db0
  - expect-output status | Access denied # the failover may succeed through open sessions
  - repair servers
