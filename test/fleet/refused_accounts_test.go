package fleet_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Each sidecar has an account of its own here, so that the leader's password can become wrong while
// it leads. It hands over to a sidecar whose password works, before and after the primary dies.
func TestALeaderWhosePasswordIsRefusedHandsOver(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Nodes: 3, Topology: lab.Spec{Servers: 3}})
	copyAccount(t, ctx, f, "remora", "remora3")
	editFile(t, f.Sidecars[2].ConfigFile(), func(text string) string {
		return strings.Replace(text, "user: remora\n", "user: remora3\n", 1)
	})
	must(t, f.Sidecars[2].Restart(ctx))
	must(t, f.Converged(ctx))
	eventually(t, ctx, "node3 as the leader", func() (bool, string) {
		out, code := remora(t, ctx, f, "", "fleet", "transfer-leader", "node3").all()
		return code == 0, out
	})
	must(t, f.DB.Primary().Exec(ctx, "ALTER USER remora3@`%` IDENTIFIED BY 'another'"))
	if finding := found(t, ctx, f, "SidecarLogInRefused", ""); !strings.Contains(finding.Message, "node3") {
		t.Errorf("the finding does not name the sidecar: %s", finding.Message)
	}
	remora(t, ctx, f, "", "doctor").want(t, 2, "(node3) [node_login]")
	must(t, f.DB.Primary().Kill())
	takesOver(t, ctx, f, f.DB.Primary())
	clientsWrite(t, ctx, f)
	if s, err := f.Status(ctx); err != nil || s.Leader == "node3" {
		t.Errorf("the leader is %s (%v)", s.Leader, err)
	}
}

// copyAccount makes an account with the password and the privileges of Remora's.
func copyAccount(t *testing.T, ctx context.Context, f *fleet.Fleet, from, to string) {
	t.Helper()
	p := f.DB.Primary()
	must(t, p.Exec(ctx, "CREATE USER "+to+"@`%` IDENTIFIED BY '"+lab.RemoraUser.Password+"'"))
	rows, err := p.DB().QueryContext(ctx, "SHOW GRANTS FOR "+from+"@`%`")
	must(t, err)
	defer rows.Close()
	var grants []string
	for rows.Next() {
		var grant string
		must(t, rows.Scan(&grant))
		grant, _, _ = strings.Cut(grant, " IDENTIFIED BY")
		grants = append(grants, strings.Replace(grant, "`"+from+"`@", "`"+to+"`@", 1))
	}
	must(t, rows.Err())
	must(t, p.Exec(ctx, grants...))
}

// Two of three sidecars have a wrong password in their files. Only the third can do a
// failover: it leads as soon as it runs.
func TestTheSidecarWithTheRightPasswordLeads(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Nodes: 3, Topology: lab.Spec{Servers: 3}})
	wrong := filepath.Join(f.Lab.Dir(), "wrong")
	must(t, os.WriteFile(wrong, []byte("wrong"), 0o600))
	for _, s := range f.Sidecars[1:] {
		editFile(t, s.ConfigFile(), func(text string) string {
			return strings.Replace(text, "{env: REMORA_MYSQL_PASSWORD}", fmt.Sprintf("{file: %q}", wrong), 1)
		})
		must(t, s.Restart(ctx))
	}
	leads := func(want func(leader string) bool) {
		t.Helper()
		eventually(t, ctx, "another leader", func() (bool, string) {
			s, err := f.Status(ctx)
			return err == nil && want(s.Leader), fmt.Sprint(s.Leader, err)
		})
	}
	leads(func(leader string) bool { return leader == "node1" })
	found(t, ctx, f, "SidecarLogInRefused", "")
	must(t, f.Sidecars[0].Kill())
	leads(func(leader string) bool { return leader == "node2" || leader == "node3" })
	must(t, f.DB.Primary().Kill())
	must(t, f.Sidecars[0].Start(ctx))
	takesOver(t, ctx, f, f.DB.Primary())
	clientsWrite(t, ctx, f)
	leads(func(leader string) bool { return leader == "node1" })
}
