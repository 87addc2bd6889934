# Both replicas start receiving before semi-sync is enabled again, so they do not acknowledge the
# commits that wait. Every commit used to wait for that forever.
environment: {semi_sync: true}
steps:
  - kill db1,db2
  - repair db1,db2
  - expect-writes
  - expect-no-recovery
