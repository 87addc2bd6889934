package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func inventoried(a topology.Addr, id uint32, flavor, version string) Server {
	return Server{Addr: a, Plugins: map[string]bool{"clone": true}, OtherEngines: []string{},
		Variables: map[string]string{"innodb_page_size": "16384"}, Origins: map[string]string{"read_only": "EXPLICIT"},
		State: &topology.State{Flavor: flavor, Version: version, ServerID: id, ServerUUID: string(a), ReadOnly: true,
			SuperReadOnly: true, LogBin: true, LogReplicaUpdates: true, ReportedAs: a},
		Inventory: Inventory{SeesAll: true, Plugins: map[string]string{"InnoDB": ""},
			Heartbeats: map[string][]Heartbeat{},
			Samples: map[string][]string{"native_password": nil, "float_keys": nil, "prepared_xa": nil,
				"reserved_words": nil}}}
}

func rulesOf(list []model.Refusal) string {
	return xslices.Join(list, " ", func(r model.Refusal) string { return r.Rule })
}

func TestTheChecksBeforeAnAddition(t *testing.T) {
	restore := func(x *Addition) {
		x.Target.Inventory.Databases, x.Target.State.Executed = []string{"shop"}, gtid.MustParse("0-1-5")
		x.Target.Inventory.Heartbeats["main"], x.Primary.Inventory.Heartbeats["main"] = beats(0, 1, 10), beats(0, 1, 10, 20)
	}
	for name, tt := range map[string]struct {
		change func(x *Addition, donor *Server)
		want   string // the rules that refuse, or what happens
	}{
		"an empty server":        {func(*Addition, *Server) {}, "copy"},
		"a member of a group":    {func(x *Addition, _ *Server) { x.Target.State.Group = topology.Galera }, "member"},
		"a restored backup":      {func(x *Addition, _ *Server) { restore(x) }, "attach"},
		"a backup with --clone":  {func(x *Addition, _ *Server) { restore(x); x.MayDeleteData = true }, "copy"},
		"data without GTIDs":     {func(x *Addition, _ *Server) { restore(x); x.Target.State.Executed = gtid.Set{} }, "last_copy"},
		"another cluster":        {func(x *Addition, _ *Server) { restore(x); clear(x.Target.Inventory.Heartbeats) }, "last_copy"},
		"data and a lent login":  {func(x *Addition, _ *Server) { restore(x); x.LacksAccount = true }, "last_copy"},
		"hidden tables":          {func(x *Addition, _ *Server) { x.Target.Inventory.SeesAll = false }, "privileges"},
		"a used server_id":       {func(x *Addition, _ *Server) { x.Target.State.ServerID = 1 }, "server_id"},
		"read-only until a stop": {func(x *Addition, _ *Server) { x.Target.Origins["read_only"] = "DYNAMIC" }, "writable"},
		"no binary log":          {func(x *Addition, _ *Server) { x.Target.State.LogBin = false }, "log_bin"},
		"an older series":        {func(x *Addition, _ *Server) { x.Target.State.Version = "8.0.40" }, "version"},
		"a newer series":         {func(x *Addition, _ *Server) { x.Target.State.Version = "9.1.0" }, "clone"},
		"another patch release":  {func(x *Addition, _ *Server) { x.Target.State.Version = "8.4.5" }, "copy"},
		"a missing plugin":       {func(_ *Addition, d *Server) { d.Inventory.Plugins["audit_log"] = "audit_log.so" }, "settings"},
		"a MyISAM table":         {func(_ *Addition, d *Server) { d.OtherEngines = []string{"shop.m (MyISAM)"} }, "clone"},
		"another page size":      {func(_ *Addition, d *Server) { d.Variables["innodb_page_size"] = "8192" }, "settings"},
		"2 TB and logs for a day": {func(x *Addition, d *Server) {
			d.Inventory.Bytes, x.Primary.Variables["binlog_expire_logs_seconds"] = 2e12, "86400"
		}, "settings"},
		"a command and a missing engine": {func(x *Addition, d *Server) {
			x.Policy.Clone.Command, d.Inventory.Engines = "clone", []string{"InnoDB", "ROCKSDB"}
		}, "settings"},
	} {
		donor := inventoried("d:3306", 2, "mysql", "8.4.2")
		x := Addition{Cluster: "main", Target: inventoried("t:3306", 4, "mysql", "8.4.2"),
			Primary: inventoried("p:3306", 1, "mysql", "8.4.2")}
		x.Members = []*assess.Server{assessed(x.Primary)[0].is}
		tt.change(&x, &donor)
		needsCopy, refusals := x.CheckTarget()
		if needsCopy && len(refusals) == 0 {
			_, refusals = x.CheckCopy(donor)
		}
		got := rulesOf(refusals)
		if got == "" {
			got = "attach"
			if needsCopy {
				got = "copy"
			}
		}
		if got != tt.want {
			t.Errorf("%s: %s, want %s: %v", name, got, tt.want, refusals)
		}
	}
}

func TestTheChecksBeforeAnUpgrade(t *testing.T) {
	for name, tt := range map[string]struct {
		flavor, from, to string
		change           func(*Server)
		refuses, warns   string
	}{
		"nothing in the way": {"mysql", "8.0.33", "8.4", func(*Server) {}, "", "foreign key"},
		"an old password":    {"mysql", "8.0.33", "8.4", func(s *Server) { s.Inventory.Samples["native_password"] = []string{"app"} }, "upgrade", ""},
		"a removed option":   {"mysql", "8.0.33", "8.4", func(s *Server) { s.Inventory.Configured = []string{"expire_logs_days"} }, "upgrade", ""},
		"a check is denied":  {"mysql", "8.0.33", "8.4", func(s *Server) { delete(s.Inventory.Samples, "prepared_xa") }, "", "XA RECOVER"},
		"a skipped series":   {"mysql", "8.0.33", "9.1", func(*Server) {}, "version", ""},
		"a downgrade":        {"mariadb", "11.4.2", "10.11", func(*Server) {}, "version", ""},
		"a fast shutdown":    {"mariadb", "10.11.6", "11.8", func(s *Server) { s.Variables["innodb_fast_shutdown"] = "2" }, "upgrade", "mariadb-upgrade"},
	} {
		s := inventoried("a:3306", 1, tt.flavor, tt.from)
		tt.change(&s)
		obstacles, warnings := CheckUpgrade([]Server{s}, tt.to)
		if rulesOf(obstacles) != tt.refuses || !strings.Contains(strings.Join(warnings, " "), tt.warns) ||
			slices.ContainsFunc(obstacles, func(r model.Refusal) bool { return r.Overridable != (r.Rule == "upgrade") }) {
			t.Errorf("%s: %v, %q", name, obstacles, warnings)
		}
	}
}

// beats returns heartbeats of a cluster that has written one in each second after a time.
func beats(start uint64, numbers ...uint64) []Heartbeat {
	return xslices.Map(numbers, func(n uint64) Heartbeat {
		return Heartbeat{Sequence: n, Epoch: "5", Written: fmt.Sprintf("%06d", start+n)}
	})
}

func TestAServerOfAnotherClusterIsNotAdded(t *testing.T) {
	kept := beats(0, 1, 900, 901)
	for name, tt := range map[string]struct {
		own, primary   []Heartbeat
		source         topology.Addr
		clones         bool
		mariadb, mysql string // the rule that refuses
	}{
		"a recent backup":          {own: beats(0, 1, 899, 900), primary: kept},
		"an old backup":            {own: beats(0, 1, 50), primary: kept},
		"a backup of a replica":    {own: kept, primary: kept, source: "p:3306"},
		"a foreign replica":        {kept, kept, "other:3306", false, "target", "target"},
		"the same with --clone":    {kept, kept, "other:3306", true, "target", "target"},
		"a younger cluster":        {beats(7, 1, 50), kept, "", false, "last_copy", "last_copy"},
		"a copy that went on":      {append(beats(0, 1), beats(7, 900)...), kept, "", false, "last_copy", "last_copy"},
		"an old copy that went on": {append(beats(0, 1), beats(880, 50)...), kept, "", false, "last_copy", "last_copy"},
		"more than the primary":    {beats(0, 1, 902), kept, "", false, "last_copy", "last_copy"},
		"no heartbeats at all":     {mariadb: "last_copy"},
	} {
		for flavor, want := range map[string]string{"mariadb": tt.mariadb, "mysql": tt.mysql} {
			x := Addition{Cluster: "main", MayDeleteData: tt.clones, Target: inventoried("t:3306", 4, flavor, "10.11.6"),
				Primary: inventoried("p:3306", 1, flavor, "10.11.6"), Resolve: func(a topology.Addr) topology.Addr { return a }}
			x.Members = []*assess.Server{assessed(x.Primary)[0].is}
			x.Target.Inventory.Databases, x.Target.State.Executed = []string{"shop"}, gtid.MustParse("0-1-5")
			x.Target.Inventory.Heartbeats["main"], x.Primary.Inventory.Heartbeats["main"] = tt.own, tt.primary
			if tt.source != "" {
				x.Target.State.Sources = []topology.Source{{Addr: tt.source, SourceID: x.Primary.State.ID()}}
			}
			if _, refusals := x.CheckTarget(); rulesOf(refusals) != want {
				t.Errorf("%s on %s: %v, want %q", name, flavor, refusals, want)
			}
		}
	}
}
