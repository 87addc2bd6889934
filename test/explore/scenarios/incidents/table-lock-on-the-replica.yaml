# A client has locked a table on the only replica. The applier has to alter that table, and the
# primary dies.
environment: {servers: 2}
steps:
  - lock-table db1
  - alter-table
  - kill primary
  - expect-primary db1
  - expect-writes
