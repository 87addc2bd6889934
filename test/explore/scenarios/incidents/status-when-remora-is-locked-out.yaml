# Remora cannot log in to any server: clients may still write, and nobody would fail over.
environment: {servers: 2}
steps:
  - change-password servers remora
  - expect-output status -v | exit code 0 | clients can write
  - and restart sidecar1
  - expect-output status -v | exit code 2 | CANNOT TELL WHETHER CLIENTS CAN WRITE | Access denied
