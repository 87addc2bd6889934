# The primary loses transactions in a power failure. The only replica has them in its relay log, and
# errors have stopped both of its threads. The remedy must work, and must not delete that log.
environment: {version: mariadb, servers: 2, semi_sync: true, fast_disks: true}
steps:
  - write-directly replica1
  - downtime primary
  - and power-off primary for 3s
  - expect-finding db0 PrimaryLostTransactions
  - wait 3s
  - repair servers
