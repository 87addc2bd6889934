package mysql

import (
	"context"
	"fmt"
	"testing"

	"github.com/remora-ha/remora/test/lab"
)

func TestAServerIsNotReadOnlyWhileTheStatementWaitsForCommits(t *testing.T) {
	for name, wasWritable := range map[string]bool{"writable": true, "only super_read_only is off": false} {
		t.Run(name, func(t *testing.T) {
			p, ctx := newIsolated(t), testContext(t)
			if !wasWritable {
				if look(t, p.Server).Flavor == "mariadb" {
					return // it has no such state
				}
				must(t, p.Exec(ctx, "SET GLOBAL read_only=1")) // root can still write
			}
			ended := make(chan error, 2)
			start := func(statement, state string) {
				c := sessionOf(t, p.Server, lab.RootUser)
				go func() { _, err := c.ExecContext(context.Background(), statement); ended <- err }()
				eventually(t, statement+" to wait", func() (bool, string) {
					row, err := p.Row(ctx, fmt.Sprintf("SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST "+
						"WHERE INFO = '%s' AND STATE LIKE '%s'", statement, state))
					return row["n"] == "1", fmt.Sprint(row, err)
				})
			}
			start("INSERT INTO lab.writes VALUES (7, 1)", "%semi-sync%")
			start(in(p.Server, "SET GLOBAL read_only=1", "SET GLOBAL super_read_only=1"), "Waiting for%lock")
			if st := look(t, p.Server); st.SuperReadOnly || st.Writable() != wasWritable {
				t.Errorf("while a commit waits: read_only %v, super_read_only %v", st.ReadOnly, st.SuperReadOnly)
			}
			p.set("enabled=0")
			must(t, <-ended)
			must(t, <-ended)
			st := look(t, p.Server)
			if isFenced := st.ReadOnly && (st.SuperReadOnly || st.Flavor == "mariadb"); !isFenced || p.extra().Count() != 1 {
				t.Errorf("afterwards: read_only %v, super_read_only %v, new GTIDs %q", st.ReadOnly, st.SuperReadOnly, p.extra())
			}
		})
	}
}
