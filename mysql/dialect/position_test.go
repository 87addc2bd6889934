package dialect

import (
	"testing"

	"github.com/remora-ha/remora/mysql/sqltext"
)

func TestNumbersRestarted(t *testing.T) {
	for _, tt := range []struct {
		name, binlog, position string
		want                   bool
	}{
		{"a replica", "0-1-7", "0-1-7", false},
		{"a former primary", "0-1-7,0-2-9", "0-1-7", false},
		{"RESET MASTER", "", "0-1-7", true},
		{"RESET MASTER and an errant transaction", "0-2-1", "0-1-7", true},
		{"RESET MASTER and a replicated transaction", "0-1-8", "0-1-8", false},
		{"RESET MASTER and a transaction in one of two domains", "1-1-5", "0-1-7,1-1-5", true},
		{"a new server", "", "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, err := mariadb{}.Parse(map[string]sqltext.Result{
				partVariables: {{"log_slave_updates": "1", "gtid_binlog_state": tt.binlog, "gtid_slave_pos": tt.position}},
				partReplication: {{"Master_Host": "b", "Master_Port": "3306", "Slave_IO_Running": "Yes",
					"Slave_SQL_Running": "Yes"}},
			})
			if err != nil {
				t.Fatal(err)
			}
			if got := r.NumbersRestarted(); got != tt.want {
				t.Errorf("%t", got)
			}
		})
	}
}

// gtid_slave_pos counts as executed, unless it is from an older role.
func TestPositionOfAnOlderRole(t *testing.T) {
	const running, refused, again = "running", "refused", "again"
	for _, tt := range []struct {
		name, binlog, position, channel string
		executed                        string
	}{
		{"a primary that was a replica", "0-1-90,0-2-100", "0-1-90", "", "0-1-90,0-2-100"},
		{"a former replica whose binary log was reset", "0-2-100", "0-1-5000", "", "0-2-100"},
		{"a restored server that logged nothing", "", "0-1-5000", "", "0-1-5000"},
		{"a restored server that logged only in another domain", "1-2-7", "0-1-5000", "", "0-1-5000,1-2-7"},
		{"a server whose binary log ends before its position", "0-1-90", "0-1-100", "", "0-1-100"},
		{"a replica", "0-1-100", "0-1-100", running, "0-1-100"},
		{"a replica that logs a transaction at this moment", "0-1-101", "0-1-100", running, "0-1-101"},
		{"a restored replica with an errant transaction", "0-2-1", "0-1-5000", running, "0-1-5000,0-2-1"},
		{"a former primary that asks for what it wrote", "0-1-100,0-2-200", "0-1-100", refused, "0-1-100,0-2-200"},
		{"a former primary that received its own transactions again", "0-1-100,0-2-200", "", again, "0-1-100,0-2-200"},
		{"a former primary that asks for transactions after an older role", "0-2-200", "0-1-5000", refused, "0-2-200"},
		{"a replica whose source has purged its logs", "0-1-100", "0-1-100", refused, "0-1-100"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			results := map[string]sqltext.Result{partVariables: {{"log_slave_updates": "1", "gtid_binlog_state": tt.binlog,
				"gtid_slave_pos": tt.position}}}
			line := sqltext.Row{"Master_Host": "b", "Master_Port": "3306", "Slave_IO_Running": "Yes",
				"Slave_SQL_Running": "Yes", "Gtid_IO_Pos": tt.position}
			switch tt.channel {
			case refused:
				line["Slave_IO_Running"], line["Last_IO_Errno"] = "No", "1236"
			case again:
				line["Slave_SQL_Running"], line["Last_SQL_Errno"] = "No", "1950"
			}
			if tt.channel != "" {
				results[partReplication] = sqltext.Result{line}
			}
			r, err := mariadb{}.Parse(results)
			if err != nil {
				t.Fatal(err)
			}
			if got := r.State.Executed.String(); got != tt.executed {
				t.Errorf("it has %s", got)
			}
		})
	}
}
