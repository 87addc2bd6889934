package leader

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader/discovery"
	"github.com/remora-ha/remora/test/fake"
)

func TestWhichServersDiscoveryAllows(t *testing.T) {
	for _, c := range []struct {
		pattern, allowed, others string
	}{
		{"10.0.4.0/24", "10.0.4.7:3306 [::ffff:10.0.4.7]:3306", "10.0.5.7:3306 [::ffff:10.0.5.7]:3306 10.0.4.7.example.org:3306 167773191:3306 010.0.4.7:3306"},
		{"10.0.4.*", "10.0.4.7:3306 [::ffff:10.0.4.7]:3307", "10.0.4.example.org:3306 10.0.5.7:3306 10.0.4.0x7:3306"},
		{"10.0.4.7:3306", "10.0.4.7:3306", "10.0.4.7:3307"},
		{"2001:db8::/64", "[2001:db8::7]:3306 [2001:DB8:0::7]:3306", "[2001:db8:1::7]:3306"},
		{"DB-*.example.org", "db-1.example.org:3306 DB-1.Example.org:3306", "db-1.example.com:3306 db-1.example.org.evil.com:3306 xdb-1.example.org:3306"},
		{"db-*", "db-1:3306", "db-1.evil.com:3306 xdb-1:3306"},
		{"*", "db-1:3306 db-1.evil.com:3306 10.0.4.7:3306 167773191:3306", ""},
		{"*:3306", "db-1.example.org:3306 10.0.4.7:3306", "db-1:3307"},
		{"1*", "10.0.4.7:3306", "127.1:3306 1.example.org:3306"},
	} {
		d := config.Discovery{Allow: []string{c.pattern}}
		for _, a := range strings.Fields(c.allowed) {
			if !d.Allows(topology.MustParseAddr(a)) {
				t.Errorf("%s does not allow %s", c.pattern, a)
			}
		}
		for _, a := range strings.Fields(c.others) {
			if d.Allows(topology.MustParseAddr(a)) {
				t.Errorf("%s allows %s", c.pattern, a)
			}
		}
	}
	if !(&config.Discovery{}).Allows("db1:3306") {
		t.Error("without patterns a server is kept away")
	}
}

func TestAServerThatIsNotAllowedIsNotDiscovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, unchanged)
		f.cfg.Discovery.Allow = []string{"10.0.4.0/24"}
		defer f.background.Wait()
		f.beat(fake.A, fake.B, fake.C)
		c := f.refresher.InputOf(nil)
		replicas := &c.Snapshot.Server(fake.A).State.Replicas
		*replicas = append(*replicas, "10.0.4.7:3306", "10.0.5.7:3306")
		f.discovery.Discover(context.Background(), assess.Of(&c))
		f.discovery.Discover(context.Background(), assess.Of(&c))
		known := f.raft.State().Clusters["main"].Servers
		if !slices.Contains(known, "10.0.4.7:3306") || slices.Contains(known, "10.0.5.7:3306") {
			t.Errorf("known are %v", known)
		}
		if got := f.DisallowedServers(); !slices.Equal(got, []topology.Addr{"10.0.5.7:3306"}) {
			t.Errorf("kept away are %v", got)
		}
		for i := range 2 * discovery.MaxNotAllowed {
			f.discovery.NoteDisallowed([]topology.Addr{topology.Addr("x:" + strings.Repeat("1", i))})
		}
		if got := len(f.DisallowedServers()); got != discovery.MaxNotAllowed {
			t.Errorf("%d servers are remembered", got)
		}
	})
}

func TestAnEmptyListAdmitsServersOnlyUntilTheClusterIsManaged(t *testing.T) {
	for name, tt := range map[string]struct {
		epoch            uint64
		isObserved, want bool
	}{
		"without a route": {0, false, true},
		"in observe mode": {1, true, true},
		"managed":         {1, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newSharedFixture(t, unchanged)
			defer f.background.Wait()
			f.beat(fake.A, fake.B, fake.C)
			c := f.refresher.InputOf(nil)
			c.Snapshot.Route.Epoch, c.Observed = tt.epoch, tt.isObserved
			c.Snapshot.State(fake.A).Replicas = []topology.Addr{fake.B, fake.C, "warehouse:3306"}
			f.discovery.Discover(t.Context(), assess.Of(&c))
			if known := f.raft.State().Clusters["main"].Servers; slices.Contains(known, "warehouse:3306") != tt.want {
				t.Errorf("%s: the members are %v", name, known)
			}
		})
	}
}
