-- subject wordpress
SET sql_mode='NO_ENGINE_SUBSTITUTION';
CREATE TABLE blog_entries (ID BIGINT(20) UNSIGNED AUTO_INCREMENT PRIMARY KEY, title TEXT NOT NULL, content LONGTEXT NOT NULL,
  published DATETIME NOT NULL DEFAULT '0000-00-00 00:00:00', status VARCHAR(20) NOT NULL DEFAULT 'draft',
  slug VARCHAR(200) NOT NULL DEFAULT '', replies BIGINT(20) NOT NULL DEFAULT 0, KEY (slug(191)), KEY (status, published, ID))
  $UTF COLLATE=utf8mb4_unicode_520_ci;
CREATE TABLE blog_entrymeta (id BIGINT(20) UNSIGNED AUTO_INCREMENT PRIMARY KEY, entry BIGINT(20) UNSIGNED NOT NULL DEFAULT 0,
  name VARCHAR(255), value LONGTEXT, KEY (entry), KEY (name(191))) $UTF COLLATE=utf8mb4_unicode_520_ci;
CREATE TABLE blog_settings (id BIGINT(20) UNSIGNED AUTO_INCREMENT PRIMARY KEY, name VARCHAR(191) NOT NULL DEFAULT '' UNIQUE,
  value LONGTEXT NOT NULL, preload VARCHAR(20) NOT NULL DEFAULT 'yes', KEY (preload)) $UTF COLLATE=utf8mb4_unicode_520_ci;
CREATE TABLE blog_topics (entry BIGINT(20) UNSIGNED NOT NULL, topic BIGINT(20) UNSIGNED NOT NULL, PRIMARY KEY (entry, topic),
  KEY (topic)) $UTF;
INSERT INTO blog_entries (ID, title, content) VALUES (1, $text, $text), (2, $text, REPEAT($text, 900)), (3, $text, '');
INSERT INTO blog_entrymeta VALUES (1, 1, '_lock', $text), (2, 2, '_lock', NULL), (3, 3, '_image', $text);
INSERT INTO blog_settings VALUES (1, 'setting1', $text, 'yes'), (2, 'setting2', $text, 'no'), (3, '_cache_1', $text, 'no');
INSERT INTO blog_topics VALUES (1, 1), (2, 1), (2, 2);
SET sql_mode=DEFAULT;
-- work
INSERT INTO `blog_entries` (`title`, `content`, `slug`, `published`) VALUES ($text, REPEAT($text, $n), '$word-$key', $time);
INSERT INTO `blog_entrymeta` (`entry`, `name`, `value`) VALUES (LAST_INSERT_ID(), '_lock', $text);
-- work
UPDATE `blog_entries` SET `content` = $text, `replies` = `replies` + 1 WHERE `ID` = $id;
-- work
UPDATE blog_entries SET status = 'public', published = $time, slug = '$word' WHERE ID = $id;
-- work
INSERT INTO `blog_settings` (`name`, `value`, `preload`) VALUES ('setting$id', $text, 'no')
  ON DUPLICATE KEY UPDATE `name` = VALUES(`name`), `value` = VALUES(`value`), `preload` = VALUES(`preload`);
-- work
REPLACE INTO blog_settings (name, value) VALUES ('_cache_$id', $text), ('_until_$id', '$n');
-- work
DELETE a, b FROM blog_settings a, blog_settings b
  WHERE a.name LIKE '\_cache\_%' AND b.name = CONCAT('_until_', SUBSTR(a.name, 8));
-- work
INSERT IGNORE INTO blog_topics VALUES ($id, $id), ($id, $n) /* from a plugin */;
DELETE FROM blog_topics WHERE entry = $id AND topic > $id;
-- work
DELETE FROM blog_entrymeta WHERE entry = $id;
-- work refusal=ddl
CREATE TABLE blog_plugin_log (id INT PRIMARY KEY, line TEXT);
-- work refusal=ddl
TRUNCATE TABLE blog_topics;
