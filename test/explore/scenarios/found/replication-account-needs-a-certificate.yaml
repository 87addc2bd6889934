# Remora cannot try such an account. No replica could follow db1 after its promotion.
environment: {semi_sync: true}
steps:
  - expect-readiness ready
  - restrict-account db1 certificate
  - expect-readiness not_ready
  - expect-status requires a certificate
  - repair db1
  - expect-readiness ready
