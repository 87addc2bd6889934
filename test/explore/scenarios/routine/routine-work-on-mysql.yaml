# What administrators do every week. Remora must say nothing false, keep its answers steady, and
# never advise to end this work.
environment:
  version: mysql-8.4
  nodes: 3
  semi_sync: true
  appliers: 4
  policy: >-
    lag: {max: 3s}, heartbeat: {lag_query: 'SELECT TIMESTAMPDIFF(MICROSECOND, MAX(ts), UTC_TIMESTAMP(6)) / 1e6 FROM lab.heartbeat'}
steps:
  - heartbeat-program for 45s
  - wait 6s
  - expect-readiness ready
  - expect-calm
  - dump replica1
  - dump primary
  - stop-applier replica2 for 15s # a backup
  - wait 16s
  - table-checksum
  - online-schema-change
  - wait 10s # the heartbeat program has stopped
  - slow-alter
  - wait 15s
  - hot-rows for 15s
  - wait 15s
  - sql servers FLUSH LOCAL SLOW LOGS; FLUSH LOCAL ERROR LOGS; FLUSH LOCAL BINARY LOGS
  - restart sidecar1 # an upgrade
  - wait 3s
  - restart sidecar2
  - wait 3s
  - restart sidecar3
  - expect-readiness ready
  - expect-no-recovery
  - expect-no-errors sidecars
