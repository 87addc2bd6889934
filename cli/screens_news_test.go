package cli

import (
	"regexp"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

var (
	canWrite = regexp.MustCompile(`: +clients can write|Healthy`)
	isReady  = regexp.MustCompile(`Failover:? +ready|Healthy`)
)

func onProxies(change func(p *topology.Proxy, primary topology.Addr)) func(*model.Input) {
	return func(in *model.Input) {
		for n := range in.Snapshot.Proxies {
			change(&in.Snapshot.Proxies[n], in.Snapshot.Route.Writer)
		}
	}
}

// onServers changes the readings of the primary, or of all other servers.
func onServers(isPrimary bool, change func(*topology.State)) func(*model.Input) {
	return func(in *model.Input) {
		for _, s := range in.Snapshot.Servers {
			if s.State != nil && (s.Addr == in.Snapshot.Route.Writer) == isPrimary {
				change(s.State)
			}
		}
	}
}

func onChannels(change func(*topology.Source)) func(*model.Input) {
	return onServers(false, func(s *topology.State) {
		for n := range s.Sources {
			change(&s.Sources[n])
		}
	})
}

func onTests(change func(*model.ServerTest)) func(*model.Input) {
	return func(in *model.Input) {
		for n := range in.ServerTests {
			change(&in.ServerTests[n])
		}
	}
}

const unheardOf = "an error that Remora has never seen"

// newsErrors are errors, each with the news that depend on what has failed.
var newsErrors = []struct {
	name   string
	ends   *regexp.Regexp
	inject func(*model.Input)
}{
	{"a read-only primary", canWrite, onServers(true, func(s *topology.State) { s.ReadOnly = true })},
	{"no free statement", canWrite, onServers(true, func(s *topology.State) { s.FullStatementLimit = 16382 })},
	{"a fenced proxy", canWrite, onProxies(func(p *topology.Proxy, _ topology.Addr) { p.Mode = topology.Fenced })},
	{"a hung proxy", canWrite, onProxies(func(p *topology.Proxy, _ topology.Addr) { p.Hung = true })},
	{"an ended proxy", canWrite, onProxies(func(p *topology.Proxy, _ topology.Addr) { p.ProcessEnded = true })},
	{"a full proxy", canWrite, onProxies(func(p *topology.Proxy, _ topology.Addr) { p.ClientLimit = unheardOf })},
	{"another writer", canWrite, onProxies(func(p *topology.Proxy, _ topology.Addr) { p.Writer = "other:3306" })},
	{"failing connections", canWrite, onProxies(func(p *topology.Proxy, primary topology.Addr) {
		p.Failures = []topology.ServerFailure{{Server: primary, Writer: true, IsIntermittent: true}}
	})},
	{"an error of a proxy", isReady, onProxies(func(p *topology.Proxy, _ topology.Addr) { p.Error = unheardOf })},
	{"a conflict", isReady, onProxies(func(p *topology.Proxy, _ topology.Addr) { p.Conflict = unheardOf })},
	{"failed appliers", isReady, onChannels(func(c *topology.Source) {
		c.SQL, c.SQLErrno, c.SQLError = topology.ThreadNo, 9999, unheardOf
	})},
	{"failed receivers", isReady, onChannels(func(c *topology.Source) {
		c.IO, c.IOErrno, c.IOError = topology.ThreadConnecting, 9999, unheardOf
	})},
	{"refused logins", isReady, onTests(func(t *model.ServerTest) { t.Login = unheardOf })},
	{"failed connections", isReady, onTests(func(t *model.ServerTest) { t.Failure = unheardOf })},
}

// Each error is added to each stored state of real servers.
func TestNoScreenGivesGoodNewsBesideAnError(t *testing.T) {
	for _, e := range newsErrors {
		hadNews := false
		for _, file := range storedScreens(t) {
			for _, how := range []detail{{}, {evidence: true}} {
				screenAfter := func(change func(*model.Input)) string {
					p := &page{zone: time.UTC, columns: 1000}
					viewStatus(p, examineStored(t, file, change), how)
					return p.b.String()
				}
				hadNews = hadNews || e.ends.MatchString(screenAfter(func(*model.Input) {}))
				if text := screenAfter(e.inject); e.ends.MatchString(text) {
					t.Errorf("%s with %s:\n%s", file, e.name, text)
				}
			}
		}
		if !hadNews {
			t.Errorf("no stored state has the news that %s must end", e.name)
		}
	}
}
