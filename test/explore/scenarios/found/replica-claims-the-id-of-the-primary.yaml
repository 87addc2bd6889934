# A transaction on a replica is errant, even if its GTID names the primary.
environment: {version: mariadb}
steps:
  - sql db2 SET SESSION server_id=1, gtid_domain_id=7; CREATE DATABASE forged
  - expect-finding db2 ErrantGTIDStructureWarning
  - kill primary
  - expect-writes
  - expect-primary db1
