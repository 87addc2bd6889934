-- subject cascades refusal=cascade
CREATE TABLE parents (id INT PRIMARY KEY, code INT NOT NULL UNIQUE);
CREATE TABLE children (id INT PRIMARY KEY, parent INT, code INT,
  FOREIGN KEY (parent) REFERENCES parents (id) ON DELETE CASCADE ON UPDATE SET NULL,
  FOREIGN KEY (code) REFERENCES parents (code) ON DELETE SET NULL ON UPDATE CASCADE);
INSERT INTO parents VALUES (1, 1), (2, 2), (3, 3);
INSERT INTO children VALUES (1, 1, 2), (2, 2, 3), (3, 3, 1);
-- work
DELETE FROM parents WHERE id = $id;
-- work
REPLACE INTO parents VALUES ($id, $id);
-- work
UPDATE parents SET id = $key WHERE id = $id;
-- work
UPDATE parents SET code = $key WHERE id = $id;

-- subject cascading-trees refusal=cascade
CREATE TABLE folders (id VARCHAR(9) PRIMARY KEY, parent VARCHAR(9),
  FOREIGN KEY (parent) REFERENCES folders (id) ON DELETE CASCADE);
CREATE TABLE shortcuts (id INT PRIMARY KEY, folder VARCHAR(9), FOREIGN KEY (folder) REFERENCES folders (id) ON UPDATE CASCADE);
INSERT INTO folders VALUES ('f1', NULL), ('f2', 'f1'), ('f3', 'f2'), ('g', NULL);
INSERT INTO shortcuts VALUES (1, 'g');
-- work
DELETE FROM folders WHERE id = 'f$id';
-- work
UPDATE folders SET id = 'G' WHERE id = 'g';

-- subject stored-time-zone refusal=timezone
CREATE TABLE days (id INT PRIMARY KEY, v INT, ts TIMESTAMP NULL, day DATE AS (DATE(ts)) STORED);
SET time_zone='+09:00';
INSERT INTO days (id, v, ts) VALUES (1, 1, '2026-05-05 01:00:00'), (2, 2, '2026-05-05 02:00:00'), (3, 3, '2026-05-05 03:00:00');
SET time_zone='+00:00';
-- work
SET time_zone='+09:00';
UPDATE days SET v = v + 1;
-- work
SET time_zone='+00:00';
DELETE FROM days WHERE id = $id;

-- subject indexed-time-zone refusal=timezone
CREATE TABLE hours (id INT PRIMARY KEY, v INT, ts TIMESTAMP NULL, hour INT AS (HOUR(ts)) VIRTUAL, KEY (hour));
-- work
SET time_zone='+09:00';
INSERT INTO hours (id, v, ts) VALUES (1, 1, '2026-05-05 01:00:00');

-- subject images refusal=image
CREATE TABLE pictures (id INT PRIMARY KEY, v INT DEFAULT 4, b BLOB);
INSERT INTO pictures VALUES (1, 1, 'one'), (2, 2, 'two'), (3, 3, 'three');
-- work
SET binlog_row_image=MINIMAL;
UPDATE pictures SET v = v + 1;
-- work
SET binlog_row_image=MINIMAL;
DELETE FROM pictures WHERE id = $id;
-- work
SET binlog_row_image=MINIMAL;
INSERT INTO pictures (id) VALUES ($key);
-- work
SET binlog_row_image=NOBLOB;
DELETE FROM pictures WHERE id = $id;
-- work
SET binlog_row_image=NOBLOB;
UPDATE pictures SET b = 'new' WHERE id = $id;

-- subject partial-json mysql refusal=partial-json
CREATE TABLE patches (id INT PRIMARY KEY, j JSON);
INSERT INTO patches VALUES (1, JSON_OBJECT('d', 1.50, 's', REPEAT('x', 200), 't', 'short'));
-- work
SET binlog_row_value_options=PARTIAL_JSON;
UPDATE patches SET j = JSON_SET(j, '$.t', 'new');
-- work
SET binlog_row_value_options=PARTIAL_JSON;
UPDATE patches SET j = JSON_REMOVE(j, '$.d');

-- subject sequences mariadb refusal=sequence
CREATE SEQUENCE numbers NOCACHE ENGINE=InnoDB;
CREATE TABLE tickets (id INT PRIMARY KEY);
-- work
INSERT INTO tickets VALUES (NEXT VALUE FOR numbers);

-- subject compressed-columns mariadb refusal=compressed-column
CREATE TABLE packed (id INT PRIMARY KEY, b BLOB COMPRESSED, s VARCHAR(500) COMPRESSED);
INSERT INTO packed VALUES (1, REPEAT('a', 900), 'short'), (2, '', REPEAT('b', 400)), (3, NULL, NULL);
-- work
UPDATE packed SET b = REPEAT('$word', $n);
-- work
DELETE FROM packed WHERE id = $id;

-- subject versions-by-transaction mariadb refusal=transaction-versions
CREATE TABLE ledgers (id INT PRIMARY KEY, v INT, since BIGINT UNSIGNED AS ROW START, till BIGINT UNSIGNED AS ROW END,
  PERIOD FOR SYSTEM_TIME (since, till)) WITH SYSTEM VERSIONING;
-- work
INSERT INTO ledgers (id, v) VALUES (1, 1), (2, 2);
UPDATE ledgers SET v = 5 WHERE id = 1;

-- subject statements refusal=statement
CREATE TABLE spoken (id INT AUTO_INCREMENT PRIMARY KEY, s VARCHAR(40)) $UTF;
INSERT INTO spoken VALUES (1, 'one'), (2, 'two'), (3, 'three');
-- work
SET binlog_format=STATEMENT;
UPDATE spoken SET s = $text WHERE id = $id;
-- work
SET binlog_format=STATEMENT, @v = '$word';
INSERT INTO spoken (s) VALUES (@v), (NOW(6)), (RAND());
-- work
SET binlog_format=MIXED;
/* SAVEPOINT a */ DELETE FROM spoken WHERE id = $id;
-- work
SET binlog_format=STATEMENT;
/*!50000 DELETE FROM spoken WHERE id = $id */;
-- work
SET binlog_format=STATEMENT;
LOAD DATA LOCAL INFILE 'Reader::workload' INTO TABLE spoken;

-- subject definitions refusal=ddl
CREATE TABLE shapes (id INT PRIMARY KEY, a INT, b INT);
INSERT INTO shapes VALUES (1, 1, 10), (2, 2, 20);
-- work
UPDATE shapes SET a = 5;
ALTER TABLE shapes MODIFY a INT AFTER b;
UPDATE shapes SET a = 6;
-- work
DELETE FROM shapes WHERE id = 1;
DROP TABLE shapes;
-- work
CREATE TABLE copies AS SELECT * FROM shapes;
-- work
TRUNCATE shapes;

-- subject xa refusal=xa
CREATE TABLE branches (id INT PRIMARY KEY, v INT);
INSERT INTO branches VALUES (1, 1), (2, 2), (3, 3);
-- work
XA START 'x$key';
UPDATE branches SET v = v + 1;
XA END 'x$key';
XA PREPARE 'x$key';
XA COMMIT 'x$key';
-- work
XA START 'x$key';
DELETE FROM branches;
XA END 'x$key';
XA PREPARE 'x$key';
XA ROLLBACK 'x$key';
-- work
XA START 'x$key';
DELETE FROM branches WHERE id = $id;
XA END 'x$key';
XA COMMIT 'x$key' ONE PHASE;

-- subject engines refusal=engine
CREATE TABLE in_myisam (id INT PRIMARY KEY, v INT) ENGINE=MyISAM;
CREATE TABLE in_memory (id INT PRIMARY KEY, v INT) ENGINE=MEMORY;
CREATE TABLE in_csv (id INT NOT NULL) ENGINE=CSV;
INSERT INTO in_myisam VALUES (1, 1), (2, 2), (3, 3);
CREATE TABLE in_innodb (id INT PRIMARY KEY);
INSERT INTO in_innodb VALUES (1);
-- more mariadb
CREATE TABLE in_aria (id INT PRIMARY KEY) ENGINE=Aria;
-- work
UPDATE in_myisam SET v = v + 1;
-- work
INSERT INTO in_memory VALUES ($key, 1);
-- work
INSERT INTO in_csv VALUES ($key);
-- work mariadb
INSERT INTO in_aria VALUES ($key);
-- work mariadb
BEGIN;
DELETE FROM in_innodb;
DELETE FROM in_myisam WHERE id = $id;
ROLLBACK;
-- work
BEGIN;
UPDATE in_myisam SET v = v + 1;
INSERT INTO in_innodb VALUES ($key);
SAVEPOINT a;
DELETE FROM in_innodb;
ROLLBACK TO a;
COMMIT;

-- subject cascades-with-unusual-names refusal=cascade
CREATE TABLE $C ($X INT PRIMARY KEY, $Y INT);
CREATE TABLE $D (id INT PRIMARY KEY, $Y INT, CONSTRAINT odd_cascade FOREIGN KEY ($Y) REFERENCES $C ($X) ON DELETE $rule
  ON UPDATE $rule);
INSERT INTO $C VALUES (1, 1), (2, 2), (3, 3), (4, 4);
INSERT INTO $D VALUES (1, 1), (2, 2), (3, 3);
CREATE FUNCTION purge_rows(n INT) RETURNS INT DETERMINISTIC BEGIN SET foreign_key_checks=0; DELETE FROM $C WHERE $X = 4; SET
  foreign_key_checks=1; DELETE FROM $C WHERE $X = n; RETURN n; END;
-- work
DELETE FROM $C WHERE $X = $id;
-- work
UPDATE $C SET $X = $key WHERE $X = $id;
-- work refusal=routine
DO purge_rows($id);

-- subject own-document-ids refusal=document-id
CREATE TABLE articles (FTS_DOC_ID BIGINT UNSIGNED NOT NULL PRIMARY KEY, body TEXT, FULLTEXT (body));
INSERT INTO articles VALUES (1, '$word'), (2, '$word'), (3, '$word');
-- work
DELETE FROM articles WHERE FTS_DOC_ID = $id;
