package doctor

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// The reason why a clone is impossible must be known before anything is changed.
func TestACloneNeedsBothServers(t *testing.T) {
	for name, c := range map[string]struct {
		change func(target, donor *Server)
		want   string // empty: it can be cloned
	}{
		"both servers can use CLONE":        {func(_, _ *Server) {}, ""},
		"a donor without the plugin":        {func(_, d *Server) { d.Plugins = nil }, "plugin-load-add = mysql_clone.so"},
		"the primary without the plugin":    {func(_, d *Server) { d.Plugins, d.State.ReadOnly, d.State.SuperReadOnly = nil, false, false }, ""},
		"the target without the plugin":     {func(s, _ *Server) { s.Plugins = nil }, ""},
		"the donor is missing a privilege":  {func(_, d *Server) { missing(UseClone, "CLONE_ADMIN")(d) }, "is missing CLONE_ADMIN on d:3306. Run this on the primary: GRANT CLONE_ADMIN"},
		"the target is missing a privilege": {func(s, _ *Server) { missing(UseClone, "CLONE_ADMIN")(s) }, "on t:3306"},
		"the donor cannot be read":          {func(_, d *Server) { d.State, d.Error = nil, "no answer" }, "Remora could not query d:3306: no answer"},
		"the target may not get a password": {func(s, _ *Server) { s.WithholdPasswords = true }, "discovery.allow"},
		"a MyISAM table":                    {func(_, d *Server) { d.OtherEngines = []string{"shop.m (MyISAM)"} }, "would be empty: shop.m"},
		"another version":                   {func(_, d *Server) { d.State.Version = "8.4.3" }, "the same release series"},
		"a version without CLONE":           {func(s, _ *Server) { s.State.Version = "8.0.11" }, "8.0.17 or newer"},
		"MariaDB, which cannot do that":     {func(s, _ *Server) { s.State.Flavor = "mariadb" }, "clone.command"},
	} {
		server := func(a topology.Addr) *Server {
			return &Server{Addr: a, State: &topology.State{Flavor: "mysql", Version: "9.7.4", ReadOnly: true,
				SuperReadOnly: true}, Plugins: map[string]bool{"clone": true}, OtherEngines: []string{}}
		}
		target, donor := server("t:3306"), server("d:3306")
		c.change(target, donor)
		if got := WhyNoClone(target, donor).String(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
