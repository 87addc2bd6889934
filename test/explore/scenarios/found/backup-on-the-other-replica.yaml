# A backup has locked the replica that has to acknowledge the writes of the new primary.
environment: {version: mysql, semi_sync: true}
steps:
  - lock replica2
  - kill primary
  - expect-writes
