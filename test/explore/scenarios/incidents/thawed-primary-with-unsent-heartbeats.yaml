# Remora reverts its own heartbeats that no replica has received, so the old primary rejoins by
# itself.
environment: {nodes: 3}
steps:
  - idle
  - expect-same-rows replicas
  - expect-sql replicas SELECT COUNT(*) > 0 FROM remora.heartbeat
  - and stop-receiver replicas
  - expect-sql replicas SELECT MAX(written) < UTC_TIMESTAMP(6) - INTERVAL 2 SECOND FROM remora.heartbeat
  - expect-sql db0 SELECT MAX(written) > UTC_TIMESTAMP(6) - INTERVAL 2 SECOND FROM remora.heartbeat
  - and freeze db0
  - expect-output recovery list | failover | succeeded
  - and repair servers
  - expect-replica db0
  - expect-healthy
