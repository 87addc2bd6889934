-- subject django
CREATE TABLE shop_customer (id BIGINT AUTO_INCREMENT PRIMARY KEY, login VARCHAR(150) NOT NULL UNIQUE, active BOOL NOT NULL,
  seen DATETIME(6), preferences JSON NOT NULL) $UTF;
CREATE TABLE shop_order (id $UUID PRIMARY KEY, number INT UNSIGNED NOT NULL CHECK (number >= 0), total DECIMAL(10,2) NOT NULL,
  details JSON, customer_id BIGINT NOT NULL, KEY (number), FOREIGN KEY (customer_id) REFERENCES shop_customer (id)) $UTF;
CREATE TABLE shop_line (id BIGINT AUTO_INCREMENT PRIMARY KEY, order_id $UUID NOT NULL, article VARCHAR(40) NOT NULL,
  weight DOUBLE, UNIQUE (order_id, article), FOREIGN KEY (order_id) REFERENCES shop_order (id)) $UTF;
CREATE TABLE shop_visit (token VARCHAR(40) PRIMARY KEY, content LONGTEXT NOT NULL, ends DATETIME(6) NOT NULL, KEY (ends)) $UTF;
INSERT INTO shop_customer VALUES (1, 'ann', 1, $time, $json), (2, 'bo', 0, NULL, $json), (3, 'cy', 1, $time, $json);
INSERT INTO shop_order VALUES ($uuid, 1, $price, $json, 1), ($uuid, 2, $price, NULL, 1), ($uuid, 3, $price, $json, 2);
INSERT INTO shop_line (id, order_id, article, weight) SELECT number, id, '$word', 0.1 FROM shop_order;
INSERT INTO shop_visit VALUES ('v1', $text, $time), ('v2', $text, $time);
-- work
BEGIN;
INSERT INTO `shop_order` VALUES ($uuid, $key, $price, $json, $id) /*controller='checkout',framework='django'*/;
SAVEPOINT `s1402_x1`;
INSERT INTO shop_line (order_id, article, weight) SELECT id, '$word', $n / 7e0 FROM shop_order WHERE number = $key;
RELEASE SAVEPOINT `s1402_x1`;
COMMIT;
-- work
BEGIN;
UPDATE shop_customer SET seen = $time WHERE id = $id;
SAVEPOINT `s1402_x2`;
INSERT INTO shop_customer (login, active, preferences) VALUES ('ann', 1, $json);
ROLLBACK TO SAVEPOINT `s1402_x2`;
INSERT INTO shop_customer (login, active, preferences) VALUES ('user$key', 1, $json);
COMMIT;
-- work
UPDATE `shop_customer` SET `preferences` = $json, `active` = NOT `active` WHERE `shop_customer`.`id` = $id;
-- work
UPDATE shop_order SET details = JSON_SET(COALESCE(details, '{}'), '$.d', $price), total = $price WHERE number = $id;
-- work
BEGIN;
DELETE shop_line FROM shop_line JOIN shop_order ON shop_order.id = order_id WHERE number = 3;
DELETE FROM shop_order WHERE number = 3;
INSERT INTO shop_order VALUES ($uuid, 3, $price, $json, $id);
COMMIT;
-- work
INSERT INTO shop_visit VALUES ('v$id', $text, $time), ('v$key', $text, $time)
  ON DUPLICATE KEY UPDATE content = VALUES(content), ends = VALUES(ends);
-- work
DELETE FROM shop_visit WHERE ends < $time;
-- work refusal=ddl
ALTER TABLE shop_customer ADD COLUMN nickname VARCHAR(30) NULL;
-- work refusal=ddl
/* migration 0007 */ create index shop_order_total ON shop_order (total);
