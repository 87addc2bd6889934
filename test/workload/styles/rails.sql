-- subject rails
CREATE TABLE teams (id BIGINT AUTO_INCREMENT PRIMARY KEY, uuid $UUID NOT NULL UNIQUE, name VARCHAR(255), settings JSON,
  cards_count INT NOT NULL DEFAULT 0, lock_version INT NOT NULL DEFAULT 0, updated_at DATETIME(6) NOT NULL) $UTF;
CREATE TABLE cards (id BIGINT AUTO_INCREMENT PRIMARY KEY, team_id BIGINT NOT NULL, body TEXT, position FLOAT, due_on DATE,
  updated_at DATETIME(6) NOT NULL, FOREIGN KEY (team_id) REFERENCES teams (id) ON DELETE CASCADE) $UTF;
CREATE TABLE cards_labels (card_id BIGINT NOT NULL, label VARCHAR(20) NOT NULL, KEY (card_id)) $UTF;
CREATE TABLE audits (id BIGINT AUTO_INCREMENT PRIMARY KEY, request $UUID NOT NULL, team_id BIGINT, audited JSON,
  FOREIGN KEY (team_id) REFERENCES teams (id) ON DELETE SET NULL) $UTF;
INSERT INTO teams VALUES (1, $uuid, $text, $json, 1, 0, $time), (2, $uuid, $text, NULL, 1, 0, $time),
  (3, $uuid, $text, $json, 1, 0, $time);
INSERT INTO cards VALUES (1, 1, $text, 0.1, NULL, $time), (2, 2, $text, 2, '2026-03-01', $time), (3, 3, NULL, NULL, NULL, $time);
INSERT INTO cards_labels VALUES (1, 'red'), (1, 'red'), (2, 'blue');
INSERT INTO audits VALUES (1, $uuid, 1, $json), (2, $uuid, 2, $json);
CREATE TRIGGER cards_audit AFTER INSERT ON cards FOR EACH ROW
  INSERT INTO audits (request, team_id, audited) VALUES (UUID(), NEW.team_id, JSON_OBJECT('card', NEW.id));
-- work
BEGIN;
INSERT INTO `teams` (`uuid`, `name`, `settings`, `updated_at`) VALUES ($uuid, $text, $json, $time) /*action='create'*/;
SAVEPOINT active_record_1;
INSERT INTO `cards` (`team_id`, `body`, `updated_at`) VALUES (LAST_INSERT_ID(), $text, $time) /*action='create'*/;
RELEASE SAVEPOINT active_record_1;
COMMIT;
-- work
BEGIN;
INSERT INTO cards (team_id, body, position, updated_at) VALUES (1, $text, $n / 3, NOW(6));
UPDATE teams SET cards_count = COALESCE(cards_count, 0) + 1, updated_at = NOW(6) WHERE id = 1;
COMMIT;
-- work
BEGIN;
UPDATE teams SET settings = $json, lock_version = lock_version + 1 WHERE id = $id;
/*application='Board'*/ savepoint active_record_1;
DELETE FROM cards WHERE id = $id;
/*application='Board'*/ rollback to savepoint active_record_1;
COMMIT;
-- work
INSERT INTO cards (id, team_id, body, updated_at) VALUES ($id, $id, $text, $time), ($id, $id, $text, $time)
  ON DUPLICATE KEY UPDATE body = VALUES(body), team_id = VALUES(team_id), updated_at = VALUES(updated_at);
-- work
BEGIN;
DELETE FROM cards_labels WHERE card_id = $id;
INSERT INTO cards_labels VALUES ($id, '$word'), ($id, '$word');
COMMIT;
-- work
DELETE FROM cards ORDER BY id DESC LIMIT 1 /*job='Cleanup'*/;
-- work refusal=cascade
DELETE FROM `teams` WHERE `teams`.`id` = $id;
-- work refusal=ddl
ALTER TABLE `cards` ADD `archived` tinyint(1) DEFAULT FALSE NOT NULL;
