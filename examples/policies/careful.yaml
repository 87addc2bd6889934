# For an unreliable network: detects failures later and changes nothing without an operator.
policy:
  failover: manual # remora failover, after reading what it says
  rejoin: manual
  detection: {interval: 500ms, timeout: 2s, failure_threshold: 3, max_age: 5s, heartbeat_period: 1s, missed_heartbeats: 4}
lease: {report_interval: 500ms, ttl: 10s, fence_time: 1s}
raft: {election_timeout: 2s}
