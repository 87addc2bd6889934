-- Transactions on 127.0.0.1:25181 (cluster main) that primary 127.0.0.1:17886 does not have:
-- 0-4-(10)
-- Extracted from the binary logs at 2027-01-05T05:05:04Z by node1 (Remora 51d0e16a).
-- Compare each transaction with the primary's data, and run
-- those that you need on the primary with the mysql client. The UPDATE and DELETE statements below
-- skip rows that no longer have their original values.
SET NAMES utf8mb4;
SET time_zone='+00:00', sql_mode='NO_AUTO_VALUE_ON_ZERO';

-- 0-4-(10), 2027-01-05 05:05:04 UTC, server id 4
BEGIN;
-- from: INSERT INTO lab.writes VALUES (900, 1)
INSERT INTO `lab`.`writes` (`writer`, `seq`) VALUES (900, 1);
COMMIT;

-- Total: 1 transaction, 1 change. 
