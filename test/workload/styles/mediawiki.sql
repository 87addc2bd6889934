-- subject mediawiki
CREATE TABLE wiki_article (a_id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, a_space INT NOT NULL, a_title VARBINARY(255) NOT NULL,
  a_random DOUBLE UNSIGNED NOT NULL, a_touched BINARY(14) NOT NULL, a_latest INT UNSIGNED NOT NULL,
  UNIQUE (a_space, a_title), KEY (a_random)) DEFAULT CHARSET=binary;
CREATE TABLE wiki_edit (e_id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, e_article INT UNSIGNED NOT NULL,
  e_text MEDIUMBLOB NOT NULL,
  e_flags TINYBLOB NOT NULL, e_kind ENUM('edit', 'move', 'upload') NOT NULL DEFAULT 'edit', KEY (e_article, e_id))
  DEFAULT CHARSET=binary;
CREATE TABLE wiki_link (l_from INT UNSIGNED NOT NULL, l_to VARBINARY(255) NOT NULL,
  l_time TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP, PRIMARY KEY (l_from, l_to), KEY (l_to, l_time))
  DEFAULT CHARSET=binary;
CREATE TABLE wiki_cache (c_key VARBINARY(255) PRIMARY KEY, c_value MEDIUMBLOB, c_ends BINARY(14) NOT NULL) DEFAULT CHARSET=binary;
CREATE TABLE wiki_search (s_article INT UNSIGNED PRIMARY KEY, s_text MEDIUMTEXT NOT NULL, FULLTEXT (s_text)) ENGINE=MyISAM $UTF;
INSERT INTO wiki_article VALUES (1, 0, 'Start', 0.123456789012, '20260101000000', 1), (2, 0, 'Žába', 0.5, '20260101000000', 2),
  (3, 1, 'Start', 0.9, '', 3);
INSERT INTO wiki_edit VALUES (1, 1, $text, 'utf-8', 'edit'), (2, 2, COMPRESS($text), 'gzip', 'edit'), (3, 3, '', '', 'move');
INSERT INTO wiki_link (l_from, l_to) VALUES (1, 'Žába'), (2, 'Start'), (3, 'Start');
INSERT INTO wiki_cache VALUES ('parsed:1', COMPRESS($text), '20260101000000');
INSERT INTO wiki_search VALUES (1, '$word $word'), (2, '$word');
-- work
BEGIN /* Editor::save */;
INSERT /* Store::insertEdit */ INTO wiki_edit (e_article, e_text, e_flags) VALUES ($id, COMPRESS(REPEAT($text, $n)), 'gzip');
SAVEPOINT /* Store::atomic */ `wiki_atomic1`;
UPDATE /* Article::touch */ wiki_article SET a_latest = LAST_INSERT_ID(), a_touched = '20270101000$n' WHERE a_id = $id;
RELEASE SAVEPOINT /* Store::atomic */ `wiki_atomic1`;
COMMIT /* Editor::save */;
-- work
INSERT /* Article::create */ IGNORE INTO wiki_article VALUES (NULL, 0, CONCAT($text, '$key'), RAND(), '20270102030405', 0);
-- work
BEGIN;
DELETE /* Links::update */ FROM wiki_link WHERE l_from = $id;
INSERT /* Links::update */ IGNORE INTO wiki_link (l_from, l_to) VALUES ($id, '$word'), ($id, $text), ($id, 'Start');
COMMIT;
-- work
UPDATE /* Mover::move */ IGNORE wiki_link SET l_to = '$word' WHERE l_from = $id;
-- work
REPLACE /* Cache::set */ INTO wiki_cache VALUES ('parsed:$id', COMPRESS($text), '20270101000000');
-- work
DELETE /* Cache::purge */ FROM wiki_cache WHERE c_ends < '20280101000000' LIMIT 1;
-- work refusal=engine
REPLACE /* Search::update */ INTO wiki_search VALUES ($id, '$word $word $word');
