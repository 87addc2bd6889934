# Open connections outlast a name server that does not answer.
environment: {dns: true, semi_sync: true}
steps:
  - silence-dns for 15s
  - settle
  - expect-writes
  - expect-no-recovery
