# A backup locks the writer. The status must say that clients cannot write.
environment: {group: galera}
steps:
  - lock primary
  - expect-status WritesBlocked
