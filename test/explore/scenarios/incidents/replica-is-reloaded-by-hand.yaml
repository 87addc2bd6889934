# A person removes the source of a replica, as before a reload. It stays so until a command attaches
# it, and is doubted until the confirmation.
environment: {semi_sync: true, policy: 'repair: {stopped: start, grace: 1s}'}
steps:
  - expect-readiness ready
  - wait 2s
  - sql db1 STOP REPLICA; RESET REPLICA ALL
  - expect-output status | Somebody removed the source of {db1} | remora replica attach {db1}
  - wait 3s
  - expect-advice attach_replica
  - expect-refusal db1 removed the source
  - expect-advice confirm_data
  - expect-replica db1
  - expect-switchover db1
