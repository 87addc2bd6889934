package mysql

import (
	"testing"

	"github.com/remora-ha/remora/mysql/sqltext"
)

func TestADrainWaitsForWorkAndNamesOtherClients(t *testing.T) {
	const ignored, named, awaited = "ignored", "named", "awaited"
	session := func(user, host, database, command, seconds string) sqltext.Row {
		return sqltext.Row{"Id": "7", "User": user, "Host": host + ":5000", "db": database, "Command": command, "Time": seconds}
	}
	for name, c := range map[string]struct {
		line           sqltext.Row
		transactionAge string
		want           string
	}{
		"the pool of a proxy":              {session("app", "node1", "shop", "Sleep", "40"), "", ignored},
		"the monitor of a proxy":           {session("monitor", "node1", "", "Sleep", "0"), "", ignored},
		"an exporter":                      {session("exporter", "localhost", "", "Query", "0"), "", ignored},
		"a replica":                        {session("repl", "db4", "", "Binlog Dump GTID", "900"), "", ignored},
		"an application without the proxy": {session("app", "web1", "shop", "Query", "0"), "", named},
		"an idle job":                      {session("etl", "batch", "shop", "Sleep", "40"), "", named},
		"the shell of an admin":            {session("root", "localhost", "", "Sleep", "40"), "", named},
		"change data capture":              {session("cdc", "kafka", "", "Binlog Dump", "900"), "", named},
		"a dump between two tables":        {session("etl", "batch", "shop", "Sleep", "0"), "", awaited},
		"a dump that has just begun":       {session("etl", "batch", "", "Sleep", "0"), "0", awaited},
		"a dump that waits for its disk":   {session("root", "localhost", "shop", "Sleep", "40"), "60", awaited},
		"a report in another hostgroup":    {session("app", "node1", "shop", "Query", "5"), "", awaited},
		"a backup that copies files":       {session("backup", "localhost", "", "Sleep", "600"), "", awaited},
	} {
		e := clientEvidence{own: "remora", replication: "repl", proxyUsers: map[string]string{"app": ""},
			processes:      sqltext.Result{{"Id": "1", "User": "remora", "Host": "node1:4000", "Command": "Query"}, c.line},
			backupAccounts: sqltext.Result{{"name": "root", "only_backups": "0"}, {"name": "backup", "only_backups": "1"}}}
		if c.transactionAge != "" {
			e.transactions = sqltext.Result{{"id": "7", "age": c.transactionAge}}
		}
		got := ignored
		for _, client := range e.clients() {
			got = map[bool]string{false: named, true: awaited}[client.IsWorking]
		}
		if got != c.want {
			t.Errorf("%s is %s, want %s", name, got, c.want)
		}
	}
}
