# A row with the highest sequence number must not make the replicas look incomplete.
steps:
  - sql db0 INSERT INTO remora.heartbeat VALUES ('main', 1, 18446744073709551615, NOW())
  - wait 6s
  - kill primary
  - expect-writes
