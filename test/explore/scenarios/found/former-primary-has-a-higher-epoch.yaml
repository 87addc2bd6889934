# The ledger is lost twice, so epochs restart. The INSERT makes the leader prune older heartbeats.
environment: {servers: 3, no_data_dir: true}
steps:
  - switchover-to db1
  - switchover-to db0
  - stop-receiver db1
  - and stop-receiver db2
  - kill db0
  - and repair db1
  - and repair db2
  - expect-writes
  - expect-primary db1
  - reinstall proxy1
  - expect-writes
  - sql db1 INSERT INTO remora.heartbeat VALUES ('main',1,1196,UTC_TIMESTAMP(6))
  - wait 6s
  - kill sidecar1
  - restart db1
  - and repair db0
  - repair sidecar1
  - expect-remedy
  - expect-primary db1
