// Package proxysql applies routes to the local ProxySQL through its admin interface. It reads the
// current state, computes the differences, writes them, and reads the result back.
//
// # Terms
//
// ProxySQL has three copies of its configuration. Statements change memory, which has no effect on
// clients. LOAD copies memory to runtime, which ProxySQL uses. SAVE copies memory to disk, which
// ProxySQL reads when it starts.
//
// # Safety rules
//
//   - Only runtime_mysql_servers proves the result. An OK of the admin interface does not: it
//     ignores BEGIN and COMMIT, and it answers LOAD with OK even if the LOAD failed.
//   - A statement that timed out may still run later. Therefore every write is one statement, whose
//     WHERE checks the epoch of the route and the ticket of the operation in the table remora_epoch
//     (in the memory of the admin interface). A new operation takes a new ticket, so a late
//     statement of an old one changes nothing.
//   - Memory never contains two ONLINE rows in a writer hostgroup: rows are inserted OFFLINE_HARD,
//     and one UPDATE moves the writer. So a LOAD by anybody cannot publish two writers.
//   - A fence always works, in spite of conflicts, newer epochs and a damaged remora_epoch.
//   - A missing remora_epoch means that ProxySQL has restarted and uses the rows on its disk. Those
//     are fenced, see [Admin.Save].
//   - Remora sends LOAD only if runtime differs from the route, because LOAD makes SHUNNED servers
//     ONLINE and publishes what others have prepared in memory.
//   - Only a session of a user that is declared stateless loses a connection that ProxySQL would
//     have kept for it. Any other could then read the values of another client.
//   - Any process can end a temporary change, see [Admin.EndTemporaryChanges].
//
// # Many clusters at once
//
// ProxySQL executes one admin statement at a time, and reading or loading its runtime takes longer
// the more rows it has. Therefore each call becomes a task, and [Admin.work] handles all waiting
// tasks together in rounds, with one read and one LOAD. The statement checks the epoch and ticket
// of each cluster separately. A read that started before a call does not answer it. An error of one
// cluster does not affect the others.
//
// # Which rows Remora manages
//
// Remora manages all rows of a cluster's two hostgroups. It sets servers that the route does not
// know to OFFLINE_HARD and reports them. Every known server has a row in both hostgroups, so a
// change of roles changes only the status. Names and all other attributes belong to the operator,
// except the weight of a reader for which the policy has one. Remora never changes rows of other
// hostgroups. [Admin.Release] removes Remora's changes.
package proxysql
