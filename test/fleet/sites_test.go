package fleet_test

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// sites are two fleets, each on one host, 30 ms apart. East begins as the active site.
type sites struct {
	t          *testing.T
	ctx        context.Context
	network    *lab.Network
	east, west *fleet.Fleet
	load       *lab.Load // through all six proxies
}

const sitePolicy = "anti_flap: 0s\nswitchover: {max_lag: 1m}"

func yamlList(addrs []string) string {
	text, _ := json.Marshal(addrs)
	return string(text)
}

func addressesOf(db *lab.Topology) (list []string) {
	for _, s := range db.Servers {
		list = append(list, s.Addr)
	}
	return list
}

// standbyServers are empty, and have other IDs than those of the first lab.
func standbyServers(o lab.ServerOptions) lab.Spec {
	return lab.Spec{Name: "west", IsEmpty: true, Server: o,
		Adjust: func(i int, o *lab.ServerOptions) { o.ServerID = 101 + i }}
}

// startSites follows docs/optional/standby.md.
func startSites(t *testing.T) *sites {
	lab.NetworkForTest(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	t.Cleanup(cancel)
	s, l := &sites{t: t, ctx: ctx}, newLab(t, lab.Options{Logf: t.Logf})
	var err error
	s.network, err = l.SlowNetwork(ctx, 30*time.Millisecond, "east", "west")
	must(t, err)
	server := lab.ServerOptions{SemiSync: true, Appliers: 4}
	policy := sitePolicy + clonePolicy(t, l, lab.DefaultFlavor())
	s.east, err = fleet.Start(ctx, l, fleet.Options{Host: s.network.Hosts[0], Policy: policy,
		Topology: lab.Spec{Server: server}})
	must(t, err)
	s.west, err = fleet.Start(ctx, newLab(t, lab.Options{Logf: t.Logf}), fleet.Options{Host: s.network.Hosts[1],
		Policy: policy, Topology: standbyServers(server), HasNoPrimary: true})
	must(t, err)
	s.pair(s.east, s.west)
	s.settled(s.east, s.west)
	s.newLoad()
	return s
}

func (s *sites) newLoad() {
	var err error
	ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
	defer cancel()
	s.load, err = s.east.Lab.Load(ctx, lab.LoadOptions{Addrs: slices.Concat(s.east.ClientAddrs(), s.west.ClientAddrs()),
		Hosts: slices.Concat(s.east.Nodes, s.west.Nodes), Writers: 6, Pace: 100 * time.Millisecond})
	must(s.t, err)
}

// pair runs one command at each site. Each calls the other one "other".
func (s *sites) pair(active, standby *fleet.Fleet) {
	proxiesOf := func(f *fleet.Fleet) string { return "--proxies=" + strings.Join(f.ClientAddrs(), ",") }
	out := remora(s.t, s.ctx, active, "", "site", "invite", fleet.Cluster, "other", proxiesOf(active))
	out.want(s.t, 0)
	file := filepath.Join(s.t.TempDir(), "invitation")
	must(s.t, os.WriteFile(file, []byte(out.stdout), 0o600))
	s.await(standby, "all servers", func(c *api.ClusterStatus) bool { return len(c.Servers) == len(standby.DB.Servers) })
	s.run(active, "site", "join", fleet.Cluster, "other", file, proxiesOf(active)).want(s.t, 3, "has a primary")
	s.run(standby, "site", "join", fleet.Cluster, "other", file, proxiesOf(standby)).want(s.t, 0, "is now the standby")
	s.run(standby, "site", "join", fleet.Cluster, "other", file, proxiesOf(standby)).want(s.t, 1, "was used")
	s.run(active, "config", "diff").want(s.t, 0, "No changes")
}

func clusterOf(ctx context.Context, f *fleet.Fleet) api.ClusterStatus {
	status, err := f.Status(ctx)
	if err != nil || len(status.Clusters) == 0 {
		return api.ClusterStatus{Site: &model.SiteStatus{Message: fmt.Sprint(err)}}
	}
	c := status.Clusters[0]
	c.Site = cmp.Or(c.Site, &model.SiteStatus{})
	return c
}

func (s *sites) await(f *fleet.Fleet, what string, is func(*api.ClusterStatus) bool) {
	s.t.Helper()
	eventually(s.t, s.ctx, what, func() (bool, string) {
		c := clusterOf(s.ctx, f)
		return is(&c), fmt.Sprintf("%s; %s; %v", c.Site.Message, c.Message, c.Findings)
	})
}

// settled waits until both sites are healthy in their roles.
func (s *sites) settled(active, standby *fleet.Fleet) {
	s.t.Helper()
	s.await(standby, "a healthy standby", func(c *api.ClusterStatus) bool {
		return c.State == model.StateHealthy && c.Site.Source != "" && strings.Contains(c.Site.Message, "forwards")
	})
	s.await(active, "a healthy active site", func(c *api.ClusterStatus) bool {
		return c.State == model.StateHealthy && c.Site.State == model.SiteActive && c.Site.Other == model.SiteStandby
	})
}

// active returns the site that says so. A site that does not answer proves nothing about the other.
func (s *sites) active() (active *fleet.Fleet) {
	s.t.Helper()
	eventually(s.t, s.ctx, "an active site", func() (bool, string) {
		var messages []string
		for _, active = range []*fleet.Fleet{s.west, s.east} {
			site := clusterOf(s.ctx, active).Site
			if site.State == model.SiteActive {
				return true, ""
			}
			messages = append(messages, site.Message)
		}
		return false, strings.Join(messages, "; ")
	})
	return active
}

func (s *sites) other(f *fleet.Fleet) *fleet.Fleet {
	if f == s.east {
		return s.west
	}
	return s.east
}

func (s *sites) primary(f *fleet.Fleet) *lab.Server {
	s.t.Helper()
	p, err := f.Primary(s.ctx)
	must(s.t, err)
	return p
}

func (s *sites) run(f *fleet.Fleet, args ...string) output {
	s.t.Helper()
	out := remora(s.t, s.ctx, f, "", args...)
	s.t.Logf("remora %s\n%s%s", strings.Join(args, " "), out.stderr, out.stdout)
	return out
}

func (s *sites) cut(isCut bool) {
	var cuts []lab.Cut
	if isCut {
		cuts = lab.Partition(s.network.Hosts[:1], s.network.Hosts[1:])
	}
	must(s.t, s.network.Cut(s.ctx, cuts...))
}

// verify ends the load, and waits until all six servers have the same rows. It returns the
// acknowledged writes that are missing.
func (s *sites) verify() []lab.Write {
	s.t.Helper()
	s.load.Stop()
	primary := s.primary(s.active())
	verdict, err := s.load.Verify(s.ctx, primary.DB())
	must(s.t, err)
	s.t.Log(verdict)
	wantSameRows(s.t, s.ctx, primary, slices.Concat(s.east.DB.Servers, s.west.DB.Servers))
	return verdict.Lost
}

func wantSameRows(t *testing.T, ctx context.Context, primary *lab.Server, servers []*lab.Server) {
	t.Helper()
	for _, server := range servers {
		eventually(t, ctx, "the rows on "+server.Name, func() (bool, string) {
			const query = "SELECT COUNT(*) AS n, SUM(writer * seq) AS sum FROM lab.writes"
			want, wantErr := primary.Row(ctx, query)
			got, err := server.Row(ctx, query)
			return errors.Join(wantErr, err) == nil && fmt.Sprint(got) == fmt.Sprint(want), fmt.Sprint(got, want, err)
		})
	}
}

// switchSites switches to the other site, and returns the longest time without an acknowledged
// write of any one client.
func (s *sites) switchSites() time.Duration {
	s.t.Helper()
	from, began := s.active(), time.Now()
	if s.run(from, "site", "switch", fleet.Cluster).want(s.t, 0, "succeeded"); s.t.Failed() {
		s.t.FailNow()
	}
	_, err := s.load.AwaitWrites(s.ctx, time.Now())
	must(s.t, err)
	w := s.load.Window(began, time.Now())
	if len(w.Failures) > 0 {
		s.t.Errorf("clients got errors: %v", w.Failures)
	}
	s.settled(s.other(from), from)
	return w.Longest.To.Sub(w.Longest.From)
}

// replace kills the primary of a site, and starts it again when another one has its role. It
// returns when the standby followed the right source again, counted from the kill.
func (s *sites) replace(f *fleet.Fleet) time.Duration {
	s.t.Helper()
	active, old, began := s.active(), s.primary(f), time.Now()
	must(s.t, old.Kill())
	s.await(f, "a new primary", func(c *api.ClusterStatus) bool {
		return c.Primary != "" && string(c.Primary) != old.Addr
	})
	// The standby may have received a transaction before any replica of the active site. Nobody has
	// acknowledged it, but only an operator may revert it.
	rejoin := sync.OnceFunc(func() { s.run(s.other(active), "site", "rejoin", fleet.Cluster, "--yes").want(s.t, 0) })
	s.await(s.other(active), "the new source", func(c *api.ClusterStatus) bool {
		if f == active && strings.Contains(c.Message, "they are saved in") {
			rejoin()
		}
		return c.Recovery == nil && string(c.Site.Source) == s.primary(active).Addr
	})
	took := time.Since(began)
	_, err := f.ReturnServer(s.ctx, old)
	must(s.t, err)
	s.settled(active, s.other(active))
	return took
}

// With REMORA_LONG=1 the test switches ten times.
func TestTwoSites(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	if lab.DefaultFlavor() == lab.MySQL {
		suite.Long(t, "it starts six MySQL servers")
	}
	s := startSites(t)
	s.run(s.west, "status").want(t, 0, "main: standby", "forwards writes; site other is active")
	s.run(s.west, "site", "switch", fleet.Cluster).want(t, 3, "at the active site")
	s.run(s.west, "site", "takeover", fleet.Cluster, "--yes").want(t, 3, "still accepts writes")
	s.run(s.west, "cluster", "set-writable", fleet.Cluster).want(t, 3, "standby")
	var pauses []time.Duration
	switches := 2
	if suite.IsLong() {
		switches = 10
	}
	for range switches {
		pauses = append(pauses, s.switchSites())
	}
	slices.Sort(pauses)
	fmt.Printf("MEASURED site switch, proxies %s: the longest wait of a client was %v\n", s.east.ProxyKind(), pauses)

	began := time.Now()
	s.run(s.west, "switchover", fleet.Cluster).want(t, 0)
	s.settled(s.east, s.west)
	fmt.Printf("MEASURED the standby follows %v after the death of its top server\n", s.replace(s.west))
	if failures := s.load.Window(began, time.Now()).Failures; len(failures) > 0 {
		t.Errorf("a recovery of the standby has disturbed writes: %v", failures)
	}
	if n, err := s.primary(s.east).SemiSyncClients(s.ctx); n != 2 || err != nil {
		t.Errorf("%d replicas acknowledge: %v", n, err)
	}
	fmt.Printf("MEASURED the standby follows %v after the death of the active primary\n", s.replace(s.east))
	if lost := s.verify(); len(lost) > 0 {
		t.Errorf("acknowledged writes are lost: %v", lost)
	}
	s.takeOver()
	s.restartAlone()
	s.repairWithoutCopy()
	s.rebuild()
	s.release()
}

// writeAtStandby runs a statement on the top server, and returns the standby.
func (s *sites) writeAtStandby(statement string) *fleet.Fleet {
	f, statements := s.other(s.active()), []string{statement}
	if lab.DefaultFlavor() == lab.MySQL {
		statements = []string{"SET GLOBAL super_read_only=0", statement, "SET GLOBAL super_read_only=1"}
	}
	count := func() int {
		return strings.Count(remora(s.t, s.ctx, f, "", "rescued", "list", "--json").stdout, `"file"`)
	}
	before := count()
	must(s.t, s.primary(f).Exec(s.ctx, statements...))
	eventually(s.t, s.ctx, "a saved transaction", func() (bool, string) {
		c := clusterOf(s.ctx, f)
		return count() > before, fmt.Sprintf("%s; %s; %v", c.Site.Message, c.Message, c.Findings)
	})
	return f
}

func (s *sites) repairWithoutCopy() {
	f := s.writeAtStandby("INSERT INTO lab.writes VALUES (1000, 1)")
	s.run(f, "site", "rejoin", fleet.Cluster, "--yes").want(s.t, 0, "succeeded")
	s.settled(s.other(f), f)
}

// rebuild follows a statement that no revert can undo.
func (s *sites) rebuild() {
	s.allowCopies()
	s.newLoad()
	began := time.Now()
	f := s.writeAtStandby("CREATE TABLE lab.stray (id INT PRIMARY KEY)")
	s.run(f, "site", "rejoin", fleet.Cluster, "--yes").want(s.t, 3, "remora site rebuild main")
	s.run(s.other(f), "site", "rebuild", fleet.Cluster, "--yes").want(s.t, 3, "not a standby")
	s.run(f, "site", "rebuild", fleet.Cluster, "--yes").want(s.t, 0, "succeeded")
	s.settled(s.other(f), f)
	if failures := s.load.Window(began, time.Now()).Failures; len(failures) > 0 {
		s.t.Errorf("the rebuild has disturbed writes: %v", failures)
	}
	s.switchSites()
	if lost := s.verify(); len(lost) > 0 {
		s.t.Errorf("acknowledged writes are lost: %v", lost)
	}
}

// allowCopies gives the servers of the standby what the packages of their flavor provide.
func (s *sites) allowCopies() {
	standby, l := s.other(s.active()).DB, s.east.Lab
	if lab.DefaultFlavor() == lab.MySQL {
		must(s.t, s.primary(s.active()).Exec(s.ctx, "GRANT CLONE_ADMIN, BACKUP_ADMIN ON *.* TO remora@`%`"))
		for _, server := range standby.Servers {
			go func(ended <-chan struct{}) {
				<-ended
				_ = server.Start(s.ctx) // the test notices a server that is missing
			}(server.Ended())
		}
		return
	}
	service, err := l.Service(s.ctx, "servers", func(ctx context.Context, args []string) error {
		if args[0] == "stop" {
			return standby.ByAddr(args[1]).Stop(ctx)
		}
		return standby.ByAddr(args[1]).Start(ctx)
	})
	forced, missing := filepath.Abs("../../packaging/tools/remora-host")
	must(s.t, errors.Join(err, missing))
	for _, server := range slices.Concat(s.east.DB.Servers, s.west.DB.Servers) {
		must(s.t, server.WriteShell(filepath.Join(l.Dir(), fmt.Sprint("ssh-", server.Port)), forced, service))
	}
}

// release gives up the standby, whose proxies go on forwarding.
func (s *sites) release() {
	active := s.active()
	s.newLoad()
	began := time.Now()
	s.run(s.other(active), "cluster", "release", fleet.Cluster, "--yes").want(s.t, 0, "keep forwarding")
	s.run(active, "site", "unpair", fleet.Cluster, "--yes").want(s.t, 0)
	s.await(active, "a cluster without a site", func(c *api.ClusterStatus) bool {
		return c.Site.State == "" && c.State == model.StateHealthy
	})
	_, err := s.load.AwaitWrites(s.ctx, time.Now())
	if failures := s.load.Window(began, time.Now()).Failures; err != nil || len(failures) > 0 {
		s.t.Errorf("the release has disturbed writes: %v, %v", failures, err)
	}
}

var savedRow = regexp.MustCompile("INSERT INTO `lab`.`writes` .*VALUES \\((\\d+), ?(\\d+)\\)")

// takeOver cuts the active site off. It writes until the link returns, and then saves exactly what
// the other site lacks.
func (s *sites) takeOver() {
	t, old := s.t, s.active()
	s.newLoad()
	began := time.Now()
	s.cut(true)
	s.await(s.other(old), "the loss of the other site", func(c *api.ClusterStatus) bool {
		return c.Writes.Possible == model.WritesUnknown
	})
	s.run(s.other(old), "status").want(t, 2, "remora site takeover main")
	s.run(s.other(old), "site", "takeover", fleet.Cluster).want(t, 3, "may be lost", "--yes")
	s.run(s.other(old), "site", "takeover", fleet.Cluster, "--yes").want(t, 0, "succeeded")
	_, err := s.load.AwaitWrites(s.ctx, time.Now())
	must(t, err)
	s.load.Stop()
	rows := func(server *lab.Server) []string {
		row, err := server.Row(s.ctx, "SELECT /*+ SET_VAR(group_concat_max_len=10000000) */ GROUP_CONCAT(writer, '/', "+
			"seq) AS r FROM lab.writes")
		must(t, err)
		return strings.Split(row["r"], ",")
	}
	written := rows(s.primary(old))
	s.cut(false)
	s.settled(s.other(old), old)
	s.verify()
	kept := rows(s.primary(s.other(old)))
	missing := slices.DeleteFunc(written, func(r string) bool { return slices.Contains(kept, r) })
	var saved []string
	for n := range old.Sidecars {
		files, _ := filepath.Glob(filepath.Join(old.DataDir(n), "rescued", "*"+strings.ReplaceAll(s.primary(old).Addr, ":",
			"_")+"*.sql"))
		for _, file := range files {
			text, err := os.ReadFile(file)
			must(t, err)
			for _, m := range savedRow.FindAllStringSubmatch(string(text), -1) {
				saved = append(saved, m[1]+"/"+m[2])
			}
		}
	}
	// A forwarded write that has failed during the cut can still arrive when the link returns.
	for _, x := range s.load.Window(began, time.Now()).Failures {
		if r := fmt.Sprint(x.Writer, "/", x.Seq); slices.Contains(saved, r) && !slices.Contains(slices.Concat(kept, missing),
			r) {
			missing = append(missing, r)
		}
	}
	slices.Sort(saved)
	if slices.Sort(missing); len(missing) == 0 || !slices.Equal(missing, slices.Compact(saved)) {
		t.Errorf("missing rows: %v\nsaved rows: %v", missing, saved)
	}
	t.Logf("%d rows are missing and saved", len(missing))
}

// restartAlone restarts all sidecars and the primary of the active site while it is cut off.
func (s *sites) restartAlone() {
	t, f := s.t, s.active()
	primary := s.primary(f)
	s.cut(true)
	for _, p := range append(slices.Clone(f.Sidecars), primary.Process) {
		must(t, p.Kill())
	}
	must(t, primary.Start(s.ctx))
	for _, p := range f.Sidecars {
		must(t, p.Start(s.ctx))
	}
	s.await(f, "the question", func(c *api.ClusterStatus) bool {
		return c.Site.State == model.SiteAsking && len(c.Writes.Actions) > 1
	})
	s.run(f, "status").want(t, 2, "stays closed", "remora site takeover main")
	if closed, err := primary.Closed(s.ctx); !closed || err != nil {
		t.Errorf("the primary is writable: %v", err)
	}
	s.cut(false)
	s.settled(f, s.other(f))
}

// watchWriters fails the test if it finds servers of both sites writable. It reads east before and
// after west, so the two were writable at the same time.
func (s *sites) watchWriters() (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	isOpen := func(f *fleet.Fleet) bool {
		return slices.ContainsFunc(f.DB.Servers, func(server *lab.Server) bool {
			row, err := server.Row(ctx, "SELECT @@read_only AS ro")
			return err == nil && row["ro"] == "0"
		})
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = lab.Eventually(ctx, "two writers", 10*time.Millisecond, func() (bool, string) {
			both := isOpen(s.east) && isOpen(s.west) && isOpen(s.east)
			if both {
				s.t.Error("both sites are writable")
			}
			return both, ""
		})
	}()
	return func() { cancel(); <-done }
}

// awaitState returns as soon as a sidecar of a fleet logs that the site has entered a state.
func (s *sites) awaitState(f *fleet.Fleet, state string, before int) {
	must(s.t, lab.Eventually(s.ctx, "the state "+state, time.Millisecond, func() (bool, string) {
		return countState(f, state) > before, ""
	}))
}

func countState(f *fleet.Fleet, state string) (n int) {
	for _, p := range f.Sidecars {
		text, _ := os.ReadFile(p.LogFile())
		n += strings.Count(string(text), `msg="site state changed" cluster=main state=`+state)
	}
	return n
}

// TestFaultsDuringASiteSwitch runs with REMORA_LONG=1.
func TestFaultsDuringASiteSwitch(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	suite.Long(t, "its faults race with the steps")
	s := startSites(t)
	defer s.watchWriters()()
	for _, moment := range []string{"old pausing", "old sealing", "old sealed", "new opening", "new active"} {
		for _, fault := range []string{"old leader", "new leader", "link"} {
			site := map[string]*fleet.Fleet{"old": s.active(), "new": s.other(s.active())}
			where, state, _ := strings.Cut(moment, " ")
			var victim *lab.Process
			if which, isLeader := strings.CutSuffix(fault, " leader"); isLeader {
				var err error
				victim, err = site[which].Leader(s.ctx)
				must(t, err)
			}
			before, ended := countState(site[where], state), make(chan output)
			go func() {
				ended <- remora(t, s.ctx, site["old"], "", "site", "switch", fleet.Cluster, "--switch-timeout", "5s", "--no-wait")
			}()
			s.awaitState(site[where], state, before)
			if victim != nil {
				must(t, victim.Kill())
				must(t, victim.Start(s.ctx))
			} else {
				s.cut(true)
				s.await(site["old"], "the end of the pause", func(c *api.ClusterStatus) bool {
					return c.Site.Other == "" && !slices.Contains([]model.SiteState{model.SitePausing, model.SiteSealing,
						model.SiteSealed}, c.Site.State)
				})
				s.cut(false)
			}
			<-ended
			out := remora(t, s.ctx, site["old"], "", "operation", "show", "--wait")
			if out.code != 0 {
				remora(t, s.ctx, site["old"], "", "operation", "cancel").want(t, 0)
			}
			s.settled(s.active(), s.other(s.active()))
			fmt.Printf("MEASURED %s, then %s: %s\n", moment, fault, strings.SplitN(out.stdout, "\n", 2)[0])
		}
	}
	if lost := s.verify(); len(lost) > 0 {
		t.Errorf("acknowledged writes are lost: %v", lost)
	}
}

// A primary that accepts writes also follows an outside source.
func TestAnOutsideSourceSurvives(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	l := newLab(t, lab.Options{Logf: t.Logf})
	outside, err := l.Topology(ctx, lab.Spec{Name: "outside", Servers: 1})
	must(t, err)
	spec := standbyServers(lab.ServerOptions{SemiSync: true})
	if lab.DefaultFlavor() == lab.MariaDB {
		spec.Server.ExtraArgs = []string{"--gtid-domain-id=2"}
	}
	f, err := fleet.Start(ctx, l, fleet.Options{Policy: sitePolicy, Topology: spec,
		Upstream: "{role: writable, account: upstream, addresses: " + yamlList(addressesOf(outside)) + "}",
		Prepare: func(ctx context.Context, db *lab.Topology) error { // a channel that a person has created
			return errors.Join(db.Primary().Replicate(ctx, outside.Primary(), 0), db.Primary().SetWritable(ctx, true))
		}})
	must(t, err)
	load, err := l.Load(ctx, lab.LoadOptions{Addrs: addressesOf(outside), Writers: 2, Pace: 20 * time.Millisecond})
	must(t, err)
	s := &sites{t: t, ctx: ctx}
	follows := func() {
		s.await(f, "the channel", func(c *api.ClusterStatus) bool {
			return c.State == model.StateHealthy && c.Site.Source != "" && c.Writes.Possible == model.WritesPossible
		})
		must(t, s.primary(f).Exec(ctx, "CREATE DATABASE IF NOT EXISTS own"))
	}
	follows()
	s.run(f, "switchover", fleet.Cluster).want(t, 0)
	follows()
	awaitUptime(t, ctx, f)
	old := s.primary(f)
	must(t, old.Kill())
	s.await(f, "a new primary", func(c *api.ClusterStatus) bool {
		return string(c.Primary) != old.Addr && c.Site.Source != ""
	})
	must(t, old.Start(ctx))
	follows()
	load.Stop()
	wantSameRows(t, ctx, outside.Primary(), f.DB.Servers)
}

// start57 starts a MySQL 5.7 that has only the accounts of applications and of replication.
func start57(t *testing.T, ctx context.Context, l *lab.Lab, program string) (addr string, db *sql.DB) {
	addr, err := l.Addr()
	must(t, err)
	data := filepath.Join(l.Dir(), "mysql57-data")
	args := []string{"--no-defaults", "--user=root", "--datadir=" + data, "--innodb-log-file-size=4M"}
	must(t, l.Exec(ctx, program, append(slices.Clone(args), "--initialize-insecure")...))
	db, err = (*lab.Host)(nil).Connect(addr, lab.User{Name: "root"})
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	_, err = l.Process(ctx, lab.ProcessOptions{Name: "mysql57", Path: program, Args: append(args, "--server-id=57",
		"--bind-address=127.0.0.1", "--port="+strings.TrimPrefix(addr, "127.0.0.1:"), "--socket="+data+"/socket",
		"--log-bin=binlog", "--gtid-mode=ON", "--enforce-gtid-consistency=ON"),
		Ready: func(ctx context.Context) (bool, string) {
			err := db.PingContext(ctx)
			return err == nil, fmt.Sprint(err)
		}})
	must(t, err)
	statements := []string{"SET sql_log_bin=0"}
	for _, u := range []lab.User{lab.AppUser, lab.ReplUser} {
		statements = append(statements, fmt.Sprintf("GRANT %s TO %s IDENTIFIED BY '%s'", u.Grants[0], u.Name, u.Password))
	}
	conn, err := db.Conn(ctx)
	must(t, err)
	defer conn.Close()
	for _, statement := range slices.Concat(statements, []string{"SET sql_log_bin=1"}, lab.CreateWrites) {
		_, err := conn.ExecContext(ctx, statement)
		must(t, err)
	}
	return addr, db
}

// TestAMigrationIntoAStandby follows docs/optional/migrate.md. With REMORA_LONG=1 on MySQL, the
// upstream is 5.7.
func TestAMigrationIntoAStandby(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	l := newLab(t, lab.Options{Logf: t.Logf})
	spec := standbyServers(lab.ServerOptions{SemiSync: true})
	var addr string
	var old *sql.DB
	if suite.IsLong() && lab.DefaultFlavor() == lab.MySQL {
		program := func(series string) string {
			path, err := exec.CommandContext(ctx, "../../scripts/mysql", series).Output()
			if err != nil {
				suite.Unavailable(t, "MySQL "+series)
			}
			return strings.TrimSpace(string(path))
		}
		addr, old = start57(t, ctx, l, program("5.7"))
		spec.Server.Program = program("8.0")
	} else {
		db, err := l.Topology(ctx, lab.Spec{Name: "old", Servers: 1})
		must(t, err)
		addr, old = db.Primary().Addr, db.Primary().DB()
	}
	f, err := fleet.Start(ctx, l, fleet.Options{Policy: sitePolicy, Topology: spec,
		Upstream: fmt.Sprintf("{role: standby, account: upstream, addresses: [%q], forward_to: [%[1]q]}", addr)})
	must(t, err)
	s := &sites{t: t, ctx: ctx}
	s.await(f, "a healthy standby", func(c *api.ClusterStatus) bool {
		return c.State == model.StateHealthy && c.Site.Source != "" && strings.Contains(c.Site.Message, "forwards")
	})
	load, err := f.Load(ctx, lab.LoadOptions{Writers: 3, Pace: 50 * time.Millisecond})
	must(t, err)
	began := time.Now()
	s.run(f, "doctor")
	s.run(f, "site", "switch", fleet.Cluster, "--hold", "--switch-timeout", "1s").want(t, 8, "until you make "+addr)
	s.await(f, "the end of the hold in all proxies", func(c *api.ClusterStatus) bool {
		return !slices.ContainsFunc(c.Proxies, func(p topology.Proxy) bool { return p.Epoch < c.Epoch })
	})
	s.run(f, "site", "switch", fleet.Cluster, "--hold", "--switch-timeout", "8s", "--no-wait").want(t, 0)
	eventually(t, ctx, "the hold", func() (bool, string) {
		out := remora(t, ctx, f, "", "operation", "show")
		return strings.Contains(out.stdout, "holding writes, and waiting until you"), out.stdout
	})
	_, err = old.ExecContext(ctx, "SET GLOBAL read_only=1")
	must(t, err)
	s.run(f, "operation", "show", "--wait").want(t, 0, "succeeded")
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	load.Stop()
	verdict, err := load.Verify(ctx, s.primary(f).DB())
	if failures := load.Window(began, time.Now()).Failures; err != nil || len(verdict.Lost)+len(failures) > 0 {
		t.Errorf("%v; errors: %v; %v", verdict, failures, err)
	}
	wantSameRows(t, ctx, s.primary(f), f.DB.Servers)
}
