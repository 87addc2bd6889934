# https://github.com/patroni/patroni/issues/62: the primary restarts and stays read-only. During a
# pause Remora leaves it so, and the status says what to do.
environment: {servers: 2}
steps:
  - expect-command pause main --reason test | exit code 0
  - and restart db0
  - expect-output status -v | exit code 2 | NOBODY CAN WRITE | remora resume main | remora cluster set-writable main
  - expect-command resume main | exit code 0
  - expect-writes
  - expect-primary db0
