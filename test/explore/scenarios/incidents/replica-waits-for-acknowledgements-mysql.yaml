# Semi-sync is enabled as a source on the replica too, so its applier waits for a replica of its
# own.
environment: {version: mysql, servers: 2}
steps:
  - sql db1 SET GLOBAL rpl_semi_sync_source_timeout=1000000000; SET GLOBAL rpl_semi_sync_source_enabled=1
  - wait 1s
  - expect-same-rows db1
  - kill primary
  - expect-primary db1
  - expect-writes
