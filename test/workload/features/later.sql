-- subject chains
CREATE TABLE $A ($X INT PRIMARY KEY, v INT);
CREATE TABLE $B (id INT PRIMARY KEY, $X INT UNIQUE, v INT,
  CONSTRAINT upper_key FOREIGN KEY ($X) REFERENCES $A ($X) ON DELETE CASCADE ON UPDATE CASCADE);
CREATE TABLE $C (id INT PRIMARY KEY, up INT, $Y INT, w INT,
  CONSTRAINT lower_key FOREIGN KEY (up) REFERENCES $B ($X) ON DELETE $rule ON UPDATE $rule);
CREATE TABLE signals (id INT PRIMARY KEY);
INSERT INTO $A VALUES (1, 1), (2, 2), (3, 3);
INSERT INTO $B VALUES (1, 1, 1), (2, 2, 2), (3, 3, 3);
INSERT INTO $C VALUES (1, 1, 1, 10), (2, 2, 2, 20), (3, 3, 3, 30);
CREATE TRIGGER on_signal AFTER INSERT ON signals FOR EACH ROW DELETE FROM $A WHERE v = 1 + NEW.id % 3;
-- work
DELETE FROM $C WHERE id <= $id;
-- work
UPDATE $C SET $Y = 7 WHERE id >= $id;
-- work
UPDATE $C SET up = $id;
-- work
INSERT INTO $C VALUES ($key, $id, 0, 0);
-- work
UPDATE $B SET v = 7 WHERE id = $id;
-- work
UPDATE $A SET v = v + 3;
-- work refusal=cascade
DELETE FROM $A WHERE $X <= $id;
-- work refusal=cascade
UPDATE $A SET $X = $key WHERE $X = $id;
-- work refusal=cascade
REPLACE INTO $A VALUES ($id, 9);
-- work refusal=cascade
DELETE FROM $B WHERE id >= $id;
-- work refusal=cascade
INSERT INTO signals VALUES ($key);
-- work refusal=cascade
SET binlog_row_image=MINIMAL;
UPDATE $B SET $X = NULL;
-- work refusal=statement
SET binlog_format=STATEMENT;
INSERT INTO signals VALUES ($key);
-- work refusal=ddl
ALTER TABLE $C MODIFY $Y INT AFTER w;
-- work refusal=ddl
/*!50000 ALTER TABLE */ $C DROP FOREIGN KEY lower_key;
-- work refusal=ddl
CREATE TABLE IF NOT EXISTS spare (a INT DEFAULT (1--1), up INT, FOREIGN KEY (up) REFERENCES $C (id));
-- work refusal=ddl
TRUNCATE $C;
-- work refusal=ddl
CREATE TABLE twin$key LIKE $C;
RENAME TABLE $C TO old$key, twin$key TO $C;
-- work refusal=ddl
DELETE FROM $A WHERE v = $id;
DROP TABLE $C;
