package incidents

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

// Remora's account is refused, but its open sessions continue. That is detected before the account
// is needed.
func TestAnAccountThatIsRefusedIsFoundBeforeItIsNeeded(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3}})
	must(t, f.DB.Primary().Exec(ctx, "ALTER USER remora@`%` IDENTIFIED BY 'another'"))
	finds(t, ctx, f, "LogInRefused", f.DB.Servers[1].Addr)
	out, code := remora(t, ctx, f, "switchover", fleet.Cluster, "--dry-run")
	if code == 0 || !strings.Contains(out, "cannot log in") {
		t.Errorf("dry run: exit code %d: %s", code, out)
	}
	must(t, f.DB.Primary().Kill())
	eventually(t, ctx, "a sentence that says why the failover does not get on", func() (bool, string) {
		c, err := status(ctx, f)
		return err == nil && strings.Contains(c.Message, "Access denied"), c.Message
	})
}

// The replication account's password is changed everywhere but in Remora's configuration. A
// switchover would cost the new primary all replicas, and is refused.
func TestAReplicationAccountThatIsRefusedStopsASwitchover(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3}})
	must(t, f.DB.Primary().Exec(ctx, "ALTER USER repl@`%` IDENTIFIED BY 'another'"))
	if out, code := remora(t, ctx, f, "switchover", fleet.Cluster); code == 0 ||
		!strings.Contains(out, "replication account") {
		t.Errorf("exit code %d: %s", code, out)
	}
	if out, _ := remora(t, ctx, f, "doctor", fleet.Cluster); !strings.Contains(out, "rejects the replication account") {
		t.Errorf("the doctor does not tell: %s", out)
	}
	finds(t, ctx, f, "ReplicationLogInRefused", f.DB.Primary().Addr)
}

// One replica alone does not accept the replication account. As the primary it would have no
// replica, and under semi-sync nobody could write.
func TestAReplicaThatRefusesTheReplicationAccountIsNotPromoted(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3, Server: lab.ServerOptions{SemiSync: true}}})
	next := f.DB.Servers[1]
	drop := []string{"SET sql_log_bin=0", "DROP USER repl", "SET sql_log_bin=1"}
	if next.Flavor() == lab.MySQL {
		drop = append(append([]string{"SET GLOBAL super_read_only=0"}, drop...), "SET GLOBAL super_read_only=1")
	}
	must(t, next.Exec(ctx, drop...))
	out, code := remora(t, ctx, f, "switchover", fleet.Cluster, "--to", next.Addr)
	if code == 0 || !strings.Contains(out, "replication account") {
		t.Errorf("exit code %d: %s", code, out)
	}
	must(t, f.DB.Primary().Kill())
	if now := takesOver(t, ctx, f, f.DB.Primary()); now == next {
		t.Errorf("%s was promoted", now.Name)
	}
	clientsWrite(t, ctx, f)
}

// Each sidecar has an account of its own here, so that the leader's password can become wrong while
// it leads. It hands over to a sidecar whose password works, before and after the primary dies.
func TestALeaderWhosePasswordIsRefusedHandsOver(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Nodes: 3, Topology: lab.Spec{Servers: 3}})
	copyAccount(t, ctx, f, "remora", "remora3")
	edit(t, f.Sidecars[2].ConfigFile(), func(text string) string {
		return strings.Replace(text, "user: remora\n", "user: remora3\n", 1)
	})
	must(t, f.Sidecars[2].Restart(ctx))
	must(t, f.Converged(ctx))
	eventually(t, ctx, "node3 as the leader", func() (bool, string) {
		out, code := remora(t, ctx, f, "leader", "transfer", "node3")
		return code == 0, out
	})
	must(t, f.DB.Primary().Exec(ctx, "ALTER USER remora3@`%` IDENTIFIED BY 'another'"))
	if found := finds(t, ctx, f, "SidecarLogInRefused", ""); !strings.Contains(found.Message, "node3") {
		t.Errorf("the finding does not name the sidecar: %s", found.Message)
	}
	if out, code := remora(t, ctx, f, "doctor"); code != 2 || !strings.Contains(out, "node3") ||
		!strings.Contains(out, "mysql.password is rejected") {
		t.Errorf("the doctor does not name the sidecar: %s", out)
	}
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
	ctx, f := replay(t, complete, fleet.Options{Nodes: 3, Topology: lab.Spec{Servers: 3}})
	wrong := filepath.Join(f.Lab.Dir(), "wrong")
	must(t, os.WriteFile(wrong, []byte("wrong"), 0o600))
	for _, s := range f.Sidecars[1:] {
		edit(t, s.ConfigFile(), func(text string) string {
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
	finds(t, ctx, f, "SidecarLogInRefused", "")
	must(t, f.Sidecars[0].Kill())
	leads(func(leader string) bool { return leader == "node2" || leader == "node3" })
	must(t, f.DB.Primary().Kill())
	must(t, f.Sidecars[0].Start(ctx))
	takesOver(t, ctx, f, f.DB.Primary())
	clientsWrite(t, ctx, f)
	leads(func(leader string) bool { return leader == "node1" })
}
