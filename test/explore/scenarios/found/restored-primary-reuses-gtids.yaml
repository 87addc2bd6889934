# A tool writes to a restored primary, so its GTIDs hide the loss. Found with seed 5049.
environment: {version: mariadb, servers: 2, semi_sync: true}
steps:
  - privileged-tool primary
  - and settle
  - restore-backup primary
  - freeze primary for 12s
