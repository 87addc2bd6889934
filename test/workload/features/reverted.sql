-- subject implicit-versions mariadb
CREATE TABLE versions (id INT PRIMARY KEY, v INT, quiet INT WITHOUT SYSTEM VERSIONING, KEY (v)) WITH SYSTEM VERSIONING;
INSERT INTO versions VALUES (1, 1, 1), (2, 2, 2), (3, 3, 3);
SET timestamp=1700000100.5;
UPDATE versions SET v = 7 WHERE id = 1;
-- work
UPDATE versions SET v = $n WHERE id >= $id;
-- work
UPDATE versions SET quiet = $n;
-- work
DELETE FROM versions WHERE id = $id;
-- work
REPLACE INTO versions VALUES ($id, $n, 0), ($key, 0, 0);
-- work
DELETE HISTORY FROM versions;

-- subject named-versions mariadb
CREATE TABLE periods (id INT PRIMARY KEY, v INT, since TIMESTAMP(6) AS ROW START, till TIMESTAMP(6) AS ROW END INVISIBLE,
  PERIOD FOR SYSTEM_TIME (since, till)) WITH SYSTEM VERSIONING;
INSERT INTO periods (id, v) VALUES (1, 1), (2, 2), (3, 3);
-- work
DELETE FROM periods WHERE id = $id;
-- work
BEGIN;
INSERT INTO periods (id, v) VALUES ($key, 1);
UPDATE periods SET v = v + 1;
UPDATE periods SET v = v + 1 WHERE id = $key;
COMMIT;

-- subject partitioned-versions mariadb
CREATE TABLE eras (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING
  PARTITION BY SYSTEM_TIME (PARTITION past HISTORY, PARTITION present CURRENT);
INSERT INTO eras VALUES (1, 1), (2, 2), (3, 3);
-- work
UPDATE eras SET v = $n WHERE id <= $id;
-- work
DELETE FROM eras WHERE id = $id;
-- work
INSERT INTO eras VALUES ($key, $n);

-- subject application-periods mariadb
CREATE TABLE rents (id INT, v INT, a DATE, b DATE, PERIOD FOR p (a, b), UNIQUE (id, p WITHOUT OVERLAPS));
INSERT INTO rents VALUES (1, 1, '2026-01-01', '2027-01-01'), (2, 2, '2026-01-01', '2027-01-01');
-- work
UPDATE rents FOR PORTION OF p FROM '2026-0$id-05' TO '2026-06-01' SET v = $n;
-- work
DELETE FROM rents FOR PORTION OF p FROM '2026-04-01' TO '2026-05-0$id';

-- subject triggers
CREATE TABLE orders (id INT PRIMARY KEY, v INT);
CREATE TABLE bookings (token CHAR(36) PRIMARY KEY, v INT);
INSERT INTO orders VALUES (1, 1), (2, 2), (3, 3);
CREATE TRIGGER on_insert AFTER INSERT ON orders FOR EACH ROW INSERT INTO bookings VALUES (UUID(), NEW.v);
CREATE TRIGGER on_update BEFORE UPDATE ON orders FOR EACH ROW SET NEW.v = NEW.v + 100;
CREATE TRIGGER on_delete AFTER DELETE ON orders FOR EACH ROW INSERT INTO bookings VALUES (UUID(), -OLD.v);
-- work
INSERT INTO orders VALUES ($key, $n);
-- work
UPDATE orders SET v = $n WHERE id >= $id;
-- work
DELETE FROM orders WHERE id = $id;

-- subject savepoints
CREATE TABLE steps (id INT PRIMARY KEY, v INT);
INSERT INTO steps VALUES (1, 1), (2, 2), (3, 3);
-- work
BEGIN;
UPDATE steps SET v = v + 1;
SAVEPOINT a;
INSERT INTO steps VALUES ($key, 1);
SAVEPOINT `odd ``name; é`;
DELETE FROM steps WHERE id = $id;
ROLLBACK TO `odd ``name; é`;
COMMIT;
-- work
BEGIN;
UPDATE steps SET v = v + 1 WHERE id = $id;
SAVEPOINT Outer_One;
CREATE TEMPORARY TABLE scratch (a INT) ENGINE=MyISAM;
INSERT INTO steps VALUES ($key, 1);
SAVEPOINT b;
INSERT INTO scratch VALUES (1);
UPDATE steps SET v = -1;
ROLLBACK TO outer_one;
INSERT INTO steps VALUES ($key, 2);
COMMIT;
-- work
SET sql_mode='ANSI_QUOTES';
BEGIN;
INSERT INTO steps VALUES ($key, 1);
CREATE TEMPORARY TABLE scratch (a INT) ENGINE=MyISAM;
SAVEPOINT "a";
INSERT INTO scratch VALUES (1);
UPDATE steps SET v = v + 10;
SAVEPOINT "a";
DELETE FROM steps WHERE id = $id;
ROLLBACK TO "a";
UPDATE steps SET v = v + 20;
ROLLBACK TO "a";
COMMIT;
-- work
SET sql_quote_show_create=0;
BEGIN;
UPDATE steps SET v = $n WHERE id = $id;
SAVEPOINT a;
CREATE TEMPORARY TABLE scratch (a INT) ENGINE=MyISAM;
INSERT INTO scratch VALUES (1);
DELETE FROM steps;
ROLLBACK TO a;
COMMIT;

-- subject temporary-tables
CREATE TABLE totals (id INT PRIMARY KEY, v INT);
INSERT INTO totals VALUES (1, 1), (2, 2), (3, 3);
-- work
CREATE TEMPORARY TABLE sums (id INT, v INT);
INSERT INTO sums SELECT id, v + $n FROM totals;
UPDATE totals JOIN sums USING (id) SET totals.v = sums.v;
DROP TEMPORARY TABLE sums;
-- work
BEGIN;
INSERT INTO totals VALUES ($key, 1);
CREATE TEMPORARY TABLE sums (id INT);
ROLLBACK;
UPDATE totals SET v = v + 1;

-- subject generated-columns
CREATE TABLE derived (id INT PRIMARY KEY, v INT, s VARCHAR(40), twice INT AS (v * 2) STORED, thrice INT AS (v * 3) VIRTUAL,
  loud VARCHAR(80) AS (UPPER(s)) VIRTUAL, hidden INT DEFAULT 5 INVISIBLE, KEY (loud), KEY (twice)) $UTF;
INSERT INTO derived (id, v, s, hidden) VALUES (1, 1, $text, 1), (2, NULL, NULL, NULL), (3, 3, $text, 3);
-- work
INSERT INTO derived (id, v, s) VALUES ($key, $n, $text);
-- work
UPDATE derived SET v = $n, s = $text WHERE id >= $id;
-- work
UPDATE derived SET hidden = $n WHERE id = $id;
-- work
DELETE FROM derived WHERE id = $id;

-- subject functional-indexes mysql
CREATE TABLE lookups (id INT PRIMARY KEY, s VARCHAR(40), j JSON, KEY ((LOWER(s))), KEY ((CAST(j->'$.a' AS UNSIGNED ARRAY))),
  KEY (id DESC, s));
INSERT INTO lookups VALUES (1, $text, '{"a": [1, 2]}'), (2, $text, '{"a": []}'), (3, NULL, NULL);
-- work
UPDATE lookups SET s = $text, j = '{"a": [$n, $n]}' WHERE id >= $id;
-- work
INSERT INTO lookups VALUES ($key, $text, '{"a": [$n]}');
-- work
DELETE FROM lookups WHERE id = $id;

-- subject invisible-primary-key mysql
SET sql_generate_invisible_primary_key=1;
CREATE TABLE implied (v INT);
SET sql_generate_invisible_primary_key=0;
INSERT INTO implied VALUES (1), (1), (2), (3);
-- work
INSERT INTO implied VALUES ($id), ($id);
-- work
DELETE FROM implied WHERE v = $id LIMIT 1;

-- subject json-updates
CREATE TABLE documents (id INT PRIMARY KEY, j JSON);
INSERT INTO documents VALUES (1, JSON_OBJECT('d', 1.50, 's', REPEAT('x', 200))), (2, $json), (3, '{"d": 1, "a": [1, 2, 3]}');
-- work
UPDATE documents SET j = JSON_SET(j, '$.s', '$word');
-- work
UPDATE documents SET j = JSON_REPLACE(j, '$.d', $price) WHERE id = $id;
-- work
UPDATE documents SET j = JSON_REMOVE(j, '$.a[0]', '$.s');
-- work
DELETE FROM documents WHERE id = $id;

-- subject partitions
CREATE TABLE parts (id INT, v INT, PRIMARY KEY (id), KEY (v))
  PARTITION BY RANGE (id) (PARTITION low VALUES LESS THAN (3), PARTITION high VALUES LESS THAN MAXVALUE);
INSERT INTO parts VALUES (1, 1), (2, 2), (3, 3);
-- work
UPDATE parts SET id = $key WHERE id = $id;
-- work
INSERT INTO parts VALUES (-$key, 1), ($key, 2);
-- work
DELETE FROM parts PARTITION (low) WHERE v = $id;

-- subject fulltext
CREATE TABLE prose (id INT PRIMARY KEY, body TEXT, FULLTEXT (body));
INSERT INTO prose VALUES (1, '$word $word'), (2, '$word'), (3, NULL);
-- work
UPDATE prose SET body = '$word $word' WHERE id >= $id;
-- work
INSERT INTO prose VALUES ($key, '$word');
-- work
DELETE FROM prose WHERE id = $id;

-- subject spatial-index
CREATE TABLE places (id INT PRIMARY KEY, p POINT NOT NULL /*!80003 SRID 0 */, SPATIAL KEY (p));
INSERT INTO places VALUES (1, POINT(1, 1)), (2, POINT(2, 2)), (3, POINT(2, 2));
-- work
UPDATE places SET p = POINT($n, $n) WHERE id >= $id;
-- work
DELETE FROM places WHERE id = $id;

-- subject long-unique mariadb
CREATE TABLE urls (id INT PRIMARY KEY, url TEXT, UNIQUE (url));
INSERT INTO urls VALUES (1, REPEAT('a', 5000)), (2, 'b'), (3, NULL);
-- work
UPDATE urls SET url = '$word' WHERE id = $id;
-- work
INSERT INTO urls VALUES ($key, REPEAT('$word', $n));
-- work
DELETE FROM urls WHERE id = $id;

-- subject shifted-keys
CREATE TABLE ranks (id INT PRIMARY KEY, place INT NOT NULL UNIQUE);
INSERT INTO ranks VALUES (1, 1), (2, 2), (3, 3), (4, 4);
-- work
UPDATE ranks SET place = place + 1 ORDER BY place DESC;
-- work
UPDATE ranks SET id = id - 1 ORDER BY id;
-- work
REPLACE INTO ranks VALUES ($id, $id), ($key, $id);

-- subject shifted-nullable-keys
CREATE TABLE loose_ranks (place INT UNIQUE, v INT);
INSERT INTO loose_ranks VALUES (1, 1), (2, 1), (3, 1), (4, 1), (NULL, 1), (NULL, 1);
-- work
UPDATE loose_ranks SET place = place + 1, v = v + 1 ORDER BY place DESC;

-- subject duplicates
CREATE TABLE heap (s VARCHAR(20), f FLOAT, b BLOB) $UTF;
INSERT INTO heap VALUES ('a', 0.1, 'x'), ('a', 0.1, 'x'), ('A', 0.1, 'x'), ('a ', 0.1, 'x'),
  (NULL, NULL, NULL), (NULL, NULL, NULL);
-- work
DELETE FROM heap LIMIT $id;
-- work
INSERT INTO heap VALUES ('A', 0.1, 'x'), ('á', 0.1, 'x'), (NULL, NULL, NULL);
-- work
UPDATE heap SET s = 'A' LIMIT $id;
-- work
UPDATE heap SET f = f + 1;

-- subject keys-by-collation
CREATE TABLE `odd ``name é` (`the key` VARCHAR(40) PRIMARY KEY, `select` INT) $UTF;
INSERT INTO `odd ``name é` VALUES ('a', 1), ('b', 2), ('ç', 3);
-- work
UPDATE `odd ``name é` SET `the key` = UPPER(`the key`), `select` = `select` + 1;
-- work
REPLACE INTO `odd ``name é` VALUES ('C', $n), ($text, $n);

-- subject foreign-keys
CREATE TABLE owners (id INT PRIMARY KEY, v INT);
CREATE TABLE pets (id INT PRIMARY KEY, owner INT, FOREIGN KEY (owner) REFERENCES owners (id));
INSERT INTO owners VALUES (1, 1), (2, 2), (3, 3);
INSERT INTO pets VALUES (1, 1), (2, 2), (3, NULL);
SET foreign_key_checks=0;
INSERT INTO pets VALUES (4, 77);
SET foreign_key_checks=1;
-- work
INSERT INTO owners VALUES (77, $n);
-- work
BEGIN;
DELETE FROM pets WHERE owner = 1;
DELETE FROM owners WHERE id = 1;
COMMIT;
-- work
SET foreign_key_checks=0;
INSERT INTO pets VALUES ($key, $key);
DELETE FROM owners WHERE id = 2;
-- work
UPDATE owners JOIN pets ON owner = owners.id SET v = v + 1, pets.id = pets.id + 10;

-- subject trees
CREATE TABLE nodes (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES nodes (id));
INSERT INTO nodes VALUES (1, NULL), (2, 1), (3, 2);
-- work
INSERT INTO nodes VALUES ($key, $key);
-- work
UPDATE nodes SET parent = $id WHERE id = $id;
-- work
DELETE FROM nodes WHERE id > 1 ORDER BY id DESC;

-- subject harmless-cascades
CREATE TABLE boxes (id INT PRIMARY KEY, v INT);
CREATE TABLE items (id INT PRIMARY KEY, box INT, spare INT, FOREIGN KEY (box) REFERENCES boxes (id) ON DELETE CASCADE
  ON UPDATE CASCADE, FOREIGN KEY (spare) REFERENCES boxes (id) ON DELETE SET NULL ON UPDATE SET NULL);
INSERT INTO boxes VALUES (1, 1), (2, 2), (3, 3);
INSERT INTO items VALUES (1, 1, 2), (2, 2, NULL), (3, 3, 3);
SET foreign_key_checks=0;
INSERT INTO items VALUES (4, 77, 77);
SET foreign_key_checks=1;
-- work
INSERT INTO boxes VALUES (77, $n);
-- work
BEGIN;
INSERT INTO boxes VALUES ($key, $n);
UPDATE items SET box = $key, spare = $key WHERE id = $id;
COMMIT;
-- work
UPDATE boxes SET v = $n;
-- work
DELETE FROM items WHERE id = $id;

-- subject several-tables
CREATE TABLE lefts (id INT PRIMARY KEY, v INT);
CREATE TABLE rights (id INT PRIMARY KEY, v BIGINT, CHECK (v >= 0));
INSERT INTO lefts VALUES (1, 1), (2, 2), (3, 3);
INSERT INTO rights SELECT * FROM lefts;
CREATE VIEW left_view AS SELECT * FROM lefts;
-- work
UPDATE lefts JOIN rights USING (id) SET lefts.v = lefts.v + 1, rights.v = rights.v + 2;
-- work
DELETE lefts, rights FROM lefts JOIN rights USING (id) WHERE id = $id;
-- work
BEGIN;
UPDATE left_view SET v = $n WHERE id = $id;
UPDATE rights SET v = 2 - v;
INSERT INTO lefts VALUES ($key, 1), (1, 1);
COMMIT;
-- work
INSERT INTO lefts SELECT $key * 1000 + a.id * 100 + b.id * 10 + c.id, 0 FROM rights a, rights b, rights c;

-- subject unchecked-rows mariadb
CREATE TABLE checked (id INT PRIMARY KEY, v INT CHECK (v > 0), j JSON);
SET check_constraint_checks=0;
INSERT INTO checked VALUES (1, -1, 'no JSON'), (2, 2, '{}'), (3, -3, '[]');
SET check_constraint_checks=1;
-- work
DELETE FROM checked WHERE id = $id;
-- work
UPDATE checked SET v = 5, j = '1';

-- subject automatic-values
CREATE TABLE counters (id INT AUTO_INCREMENT PRIMARY KEY, v INT, token CHAR(36) DEFAULT (UUID()),
  changed TIMESTAMP(6) NOT NULL DEFAULT NOW(6) ON UPDATE NOW(6), touched DATETIME DEFAULT NOW() ON UPDATE NOW());
SET sql_mode='NO_AUTO_VALUE_ON_ZERO';
INSERT INTO counters (id, v, token) VALUES (0, 0, ''), (1, 1, ''), (2, 2, ''), (3, 3, '');
SET sql_mode=DEFAULT;
-- work
DELETE FROM counters WHERE id < $id;
-- work
SET sql_mode='NO_AUTO_VALUE_ON_ZERO';
REPLACE INTO counters (id, v) VALUES (0, $n);
-- work
UPDATE counters SET v = v + 1;
-- work
UPDATE counters SET v = v + 1, changed = changed, touched = touched;
-- work
INSERT INTO counters (v) VALUES ($n), ($n);

-- subject loaded-rows
CREATE TABLE imports (id INT PRIMARY KEY, s VARCHAR(20)) ROW_FORMAT=COMPRESSED;
INSERT INTO imports VALUES (1, 'one'), (101, 'old');
-- work
LOAD DATA LOCAL INFILE 'Reader::workload' REPLACE INTO TABLE imports;

-- subject many-rows
CREATE TABLE bulk (id INT PRIMARY KEY, s VARCHAR(200), KEY (s(20)));
INSERT INTO bulk WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300) SELECT i, REPEAT(i, 50) FROM n;
-- work
UPDATE bulk SET s = CONCAT('$word', LEFT(s, 150));
-- work
DELETE FROM bulk WHERE id % 3 + 1 = $id;

-- subject unusual-names
CREATE TABLE $A ($X INT PRIMARY KEY, $Y INT);
CREATE TABLE $B ($X INT, $Y INT, CONSTRAINT odd_key FOREIGN KEY ($X) REFERENCES $A ($X));
INSERT INTO $A VALUES (1, 1), (2, 2), (3, 3);
INSERT INTO $B VALUES (1, 1), (1, 1), (2, 2);
-- work
UPDATE $A SET $Y = $n WHERE $X >= $id;
-- work
DELETE FROM $B WHERE $X = $id;
DELETE FROM $A WHERE $X = 3;
-- work
INSERT INTO $B VALUES ($id, $n);
