# A client has read a table on the only replica and leaves its transaction open. The applier has to
# alter that table, and the primary dies.
environment: {servers: 2}
steps:
  - long-read db1
  - alter-table
  - kill primary
  - expect-primary db1
  - expect-writes
