# An ALTER waits for a forgotten transaction, and all writes wait behind it.
environment: {version: mariadb}
steps:
  - long-read db0
  - run db0 ALTER TABLE lab.writes COMMENT="changed"
  - expect-advice kill_statement
  - expect-writes
