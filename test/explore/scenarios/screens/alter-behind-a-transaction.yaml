# An ALTER waits for a forgotten transaction, and all writes wait behind it.
environment: {version: mariadb}
steps:
  - long-read db0
  - wait 2s
  - run db0 ALTER TABLE lab.writes COMMENT="changed"
  - expect-next kill_statement alter-behind-a-transaction
  - expect-status table lab.writes
  - expect-remedy
