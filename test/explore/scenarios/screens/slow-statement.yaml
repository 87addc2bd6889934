# The primary dies while the replicas apply one slow statement. The right action is to wait.
environment: {version: mariadb, semi_sync: true, nodes: 3}
steps:
  - sql db0 CREATE TABLE lab.orders (n INT); INSERT INTO lab.orders SELECT seq FROM lab.seq_1_to_10000
  - expect-same-rows replicas
  - sql db0 DELETE FROM lab.orders ORDER BY n DESC
  - kill db0
  - wait 4s
  - expect-next wait slow-statement
