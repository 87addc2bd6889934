package dialect

// The queries in this file take the ID of a session. Each may fail or return nothing: the flavors
// have different tables, and MariaDB records metadata locks only if that is configured.

// TableOfSession returns the `name` of the table for which a session waits, or else one that it
// uses.
const TableOfSession = "SELECT CONCAT(l.OBJECT_SCHEMA, '.', l.OBJECT_NAME) AS name" +
	" FROM performance_schema.metadata_locks l JOIN performance_schema.threads t ON t.THREAD_ID = l.OWNER_THREAD_ID" +
	" WHERE t.PROCESSLIST_ID = %d AND l.OBJECT_TYPE = 'TABLE' AND l.OBJECT_SCHEMA <> 'mysql'" +
	" ORDER BY l.LOCK_STATUS = 'PENDING' DESC LIMIT 1"

// LockHolders return the `id` of the sessions that hold a lock for which a session waits: metadata
// locks, row locks on MariaDB, and row locks on MySQL.
var LockHolders = []string{
	"SELECT DISTINCT o.PROCESSLIST_ID AS id FROM performance_schema.threads t" +
		" JOIN performance_schema.metadata_locks w ON w.OWNER_THREAD_ID = t.THREAD_ID AND w.LOCK_STATUS = 'PENDING'" +
		" JOIN performance_schema.metadata_locks g ON g.OBJECT_TYPE = w.OBJECT_TYPE AND g.LOCK_STATUS = 'GRANTED'" +
		" AND g.OBJECT_SCHEMA <=> w.OBJECT_SCHEMA AND g.OBJECT_NAME <=> w.OBJECT_NAME AND g.LOCK_TYPE <> w.LOCK_TYPE" +
		" AND (w.LOCK_TYPE = 'EXCLUSIVE' OR g.LOCK_TYPE NOT IN ('SHARED_READ', 'SHARED_HIGH_PRIO'))" +
		" JOIN performance_schema.threads o ON o.THREAD_ID = g.OWNER_THREAD_ID WHERE t.PROCESSLIST_ID = %d",
	"SELECT b.trx_mysql_thread_id AS id FROM information_schema.INNODB_LOCK_WAITS w" +
		" JOIN information_schema.INNODB_TRX b ON b.trx_id = w.blocking_trx_id" +
		" JOIN information_schema.INNODB_TRX r ON r.trx_id = w.requesting_trx_id WHERE r.trx_mysql_thread_id = %d",
	"SELECT b.trx_mysql_thread_id AS id FROM performance_schema.data_lock_waits w" +
		" JOIN information_schema.INNODB_TRX b ON b.trx_id = w.BLOCKING_ENGINE_TRANSACTION_ID" +
		" JOIN information_schema.INNODB_TRX r ON r.trx_id = w.REQUESTING_ENGINE_TRANSACTION_ID" +
		" WHERE r.trx_mysql_thread_id = %d",
}
