package answers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

const (
	repository     = "../.."
	otherHostgroup = 30
	maxConnections = 2000
)

// installation is a fleet whose proxies also serve a server that Remora does not know.
type installation struct {
	*fleet.Fleet
	t     *testing.T
	other *lab.Server
}

// install starts an installation. It calls baseline while the proxies route the cluster, but before
// any sidecar has run.
func install(t *testing.T, ctx context.Context, c comparison, baseline func(*installation)) *installation {
	l := lab.ForTest(t, lab.Options{})
	other, err := l.Server(ctx, lab.ServerOptions{Name: "other", Writable: true, MaxConnections: maxConnections})
	lab.Must(t, err)
	lab.Must(t, other.Exec(ctx, schema(c.hasPrograms)...))
	in := &installation{t: t, other: other}
	// Sessions that keep their connection begin new transactions for the whole grace period.
	grace := "3s"
	if c.areMovesSilent {
		grace = "5s" // it must kill no transaction, and ProxySQL holds a statement for only 10 s
	}
	_, err = fleet.Start(ctx, l, fleet.Options{
		Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true, Appliers: 4, MaxConnections: maxConnections}},
		Nodes:    len(digestSettings),
		Binary:   otherRemora(),
		Policy:   "anti_flap: 0s\nswitchover: {timeout: 1m, grace_period: " + grace + "}",
		PrepareProxies: func(ctx context.Context, f *fleet.Fleet) error {
			in.Fleet = f
			lab.Must(t, f.DB.Primary().Exec(ctx, schema(c.hasPrograms)...))
			lab.Must(t, f.DB.CaughtUp(ctx))
			in.configureProxies(ctx)
			baseline(in)
			in.admin(ctx, fmt.Sprint("DELETE FROM mysql_servers WHERE hostgroup_id <> ", otherHostgroup))
			in.publish(ctx, "SERVERS")
			return f.DB.CaughtUp(ctx)
		},
		AdjustSidecar: func(_ int, o *lab.SidecarOptions) {
			if len(c.declared) > 0 {
				key := "  stateless_users: [" + strings.Join(c.declared, ", ") + "]\n"
				o.Config = strings.Replace(o.Config, "\nproxysql:\n", "\nproxysql:\n"+key, 1)
			}
		},
	})
	lab.Must(t, err)
	return in
}

// otherRemora returns the program of `make test REMORA=FILE`; empty for that of this source.
func otherRemora() string {
	path := os.Getenv("REMORA")
	if path != "" && !filepath.IsAbs(path) {
		path, _ = filepath.Abs(filepath.Join(repository, path))
	}
	return path
}

func allUsers() (names []string) {
	for _, r := range routes {
		names = append(names, r.user(false), r.user(true))
	}
	return names
}

func schema(hasPrograms bool) []string {
	list := tables(lab.DefaultFlavor())
	if hasPrograms {
		list = append(list, programs(lab.DefaultFlavor())...)
	}
	for _, name := range allUsers() {
		list = append(list, fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s'", name, lab.AppUser.Password), "GRANT ALL ON lab.* TO "+name)
	}
	return list
}

func (in *installation) admin(ctx context.Context, statements ...string) {
	for _, p := range in.Proxies {
		lab.Must(in.t, p.Exec(ctx, statements...))
	}
}

func (in *installation) publish(ctx context.Context, modules ...string) {
	for _, m := range modules {
		in.admin(ctx, "LOAD MYSQL "+m+" TO RUNTIME", "SAVE MYSQL "+m+" TO DISK")
	}
}

func setVariables(values map[string]string) (statements []string) {
	for name, value := range values {
		statements = append(statements,
			fmt.Sprintf("UPDATE global_variables SET variable_value = '%s' WHERE variable_name = '%s'", value, name))
	}
	return statements
}

func (in *installation) configureProxies(ctx context.Context) {
	for i, p := range in.Proxies {
		lab.Must(in.t, p.Exec(ctx, setVariables(digestSettings[i])...))
	}
	other := lab.ProxyServer{Hostgroup: otherHostgroup, Addr: in.other.Addr}
	for _, s := range append(fleet.Routed(in.DB.Primary(), in.DB.Servers), other) {
		host, port, _ := strings.Cut(s.Addr, ":")
		in.admin(ctx, fmt.Sprintf("INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (%d, '%s', %s)",
			s.Hostgroup, host, port))
	}
	in.admin(ctx, "DELETE FROM mysql_users")
	for i, isStateless := range []bool{false, true} {
		for r, hostgroup := range map[route]int{toPrimary: fleet.WriterHostgroup, byReadRules: fleet.WriterHostgroup,
			toOther: otherHostgroup} {
			in.admin(ctx, fmt.Sprintf("INSERT INTO mysql_users (username, password, default_hostgroup) VALUES ('%s', '%s', %d)",
				r.user(isStateless), lab.AppUser.Password, hostgroup))
		}
		in.admin(ctx, readRules(in.t),
			fmt.Sprintf("UPDATE mysql_query_rules SET rule_id = rule_id + %d, username = '%s' WHERE username = 'app'",
				100*(i+1), byReadRules.user(isStateless)))
	}
	in.publish(ctx, "VARIABLES", "SERVERS", "USERS", "QUERY RULES")
}

// readRules returns the guide's statement that sends the reads of the user app to the replicas.
func readRules(t *testing.T) string {
	guide, err := os.ReadFile(filepath.Join(repository, "docs/start/empty-servers.md"))
	lab.Must(t, err)
	rules := regexp.MustCompile(`INSERT INTO mysql_query_rules [^;]*`).Find(guide)
	if rules == nil {
		t.Fatal("the guide has no query rules")
	}
	return string(rules)
}

// switchOver waits until another server is the primary.
func (in *installation) switchOver(ctx context.Context) {
	id, err := in.AskSwitchover(ctx, 0, "", 0)
	lab.Must(in.t, err)
	in.awaitOutcome(ctx, id, model.Succeeded)
}

// cancelSwitchover cancels a switchover while writes are paused. An open transaction keeps it from
// going further.
func (in *installation) cancelSwitchover(ctx context.Context) {
	user := lab.User{Name: toPrimary.user(false), Password: lab.AppUser.Password}
	db, err := in.Nodes[0].Connect(in.Proxies[0].ClientAddr, user)
	lab.Must(in.t, err)
	defer db.Close()
	tx, err := db.BeginTx(ctx, nil)
	lab.Must(in.t, err)
	defer tx.Rollback()
	_, err = tx.ExecContext(ctx, "INSERT INTO lab.marks (mark) VALUES (0)")
	lab.Must(in.t, err)

	id, err := in.AskSwitchover(ctx, 0, "", 0)
	lab.Must(in.t, err)
	online := fmt.Sprint("SELECT COUNT(*) FROM runtime_mysql_servers WHERE status = 'ONLINE' AND hostgroup_id = ",
		fleet.WriterHostgroup)
	in.eventually(ctx, "writes are paused", func() (bool, string) {
		writers := 0
		err := in.Proxies[0].Admin().QueryRowContext(ctx, online).Scan(&writers)
		return err == nil && writers == 0, fmt.Sprint(writers, " writers; ", err)
	})
	_, err = api.CancelRecovery.Send(ctx, in.Client(0), api.CancelRequest{}, fleet.Cluster)
	lab.Must(in.t, err)
	in.awaitOutcome(ctx, id, model.RolledBack)
	lab.Must(in.t, in.Client(0).Resume(ctx, fleet.Cluster, api.ResumeRequest{})) // a cancel pauses automatic failover
}

// failOver kills the primary, and waits until Remora has replaced it.
func (in *installation) failOver(ctx context.Context) {
	old, err := in.Primary(ctx)
	lab.Must(in.t, err)
	lab.Must(in.t, old.Kill())
	in.eventually(ctx, "another primary", func() (bool, string) {
		now, err := in.Primary(ctx)
		return err == nil && now != old, fmt.Sprint(err)
	})
	lab.Must(in.t, in.Converged(ctx))
}

func (in *installation) awaitOutcome(ctx context.Context, id string, want model.Outcome) {
	var found model.Recovery
	in.eventually(ctx, "the switchover has ended", func() (bool, string) {
		list, err := in.Recoveries(ctx)
		if i := slices.IndexFunc(list, func(r model.Recovery) bool { return r.Intent.Is(id) }); i >= 0 {
			found = list[i]
		}
		return !slices.Contains([]model.Outcome{"", model.InProgress, model.NoCommit}, found.Outcome), fmt.Sprint(found.Outcome, err)
	})
	if found.Outcome != want {
		in.t.Fatalf("the outcome of the switchover is %q, want %q: %s", found.Outcome, want, found.Error)
	}
	lab.Must(in.t, in.Converged(ctx))
}

func (in *installation) eventually(ctx context.Context, what string, fn func() (bool, string)) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	lab.Must(in.t, lab.Eventually(ctx, what, 50*time.Millisecond, fn))
}
