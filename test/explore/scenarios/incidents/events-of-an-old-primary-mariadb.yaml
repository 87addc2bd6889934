# A killed primary returns read-only, and its events still run under an account that ignores
# read_only. They are stopped. Their writes must not keep the new primary read-only after its
# restart.
environment: {version: mariadb, semi_sync: true, options: --event-scheduler=ON, policy: 'anti_flap: 1h'}
steps:
  - >-
    sql db0 CREATE TABLE lab.ticks (id INT AUTO_INCREMENT PRIMARY KEY, at DATETIME); CREATE EVENT lab.tick ON
    SCHEDULE EVERY 1 SECOND DO INSERT INTO lab.ticks (at) VALUES (NOW())
  - expect-sql db1 SELECT COUNT(*) > 0 FROM lab.ticks
  - and kill db0
  - expect-writes
  - kill sidecar1 # so that nobody can disable the event yet
  - repair db0
  - expect-sql db0 SELECT MAX(at) > NOW() - INTERVAL 2 SECOND FROM lab.ticks
  - and repair sidecar1
  - expect-sql db0 SELECT COUNT(*) = 0 FROM information_schema.EVENTS WHERE STATUS = 'ENABLED'
  - expect-finding db0 OldPrimaryDiverged
  - expect-output status --json | saved in | !not all saved
  - expect-writes
  - kill primary
  - and repair servers
  - expect-writes
