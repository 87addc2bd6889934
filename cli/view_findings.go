package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// viewFindings lists findings, with their evidence if requested. Equal findings are shown once, and
// consequences below their cause.
func viewFindings(p *page, in int, list []model.Finding, downtimes []model.Downtime, evidence bool) {
	for _, g := range diagnosis.GroupFindings(list) {
		first := g.Findings[0]
		t, note := warn, ""
		if first.Recovery != "" {
			t, note = bad, ", requires a "+string(first.Recovery)
		}
		if !slices.ContainsFunc(g.Findings, func(f model.Finding) bool {
			return !slices.ContainsFunc(downtimes, func(d model.Downtime) bool { return d.Server == f.Server })
		}) {
			t, note = dim, ", in downtime"
		}
		p.row(in, cell{g.Title, t}, cell{fmt.Sprintf("(%s, priority %d%s)", first.Code, first.Priority, note), dim})
		for n, f := range g.Findings {
			isRepeated := slices.ContainsFunc(g.Findings[:n], func(o model.Finding) bool {
				return strings.ReplaceAll(o.Message, o.Subject(), f.Subject()) == f.Message
			})
			if !isRepeated {
				p.say(in+4, plain, "%s", phrase.Sentence(f.Message))
			}
		}
		for _, title := range g.Consequences {
			p.say(in+4, plain, "As a result: %s.", title)
		}
		viewActions(p, in+4, g.Actions)
		for _, f := range g.Findings {
			for _, e := range f.Evidence {
				if evidence {
					p.say(in+4, dim, "- %s", e)
				}
			}
		}
	}
}

// viewActions lists actions in their order, each once.
func viewActions(p *page, in int, list []advice.Action) {
	shown := map[string]bool{}
	label := "Do"
	for _, a := range list {
		if !shown[a.Line()] {
			p.row(in, cell{fmt.Sprintf("%-9s", label), dim}, a.Line())
			label = "Or"
		}
		shown[a.Line()] = true
	}
}

func viewRemedy(p *page, in int, remedy string, commands ...string) {
	if remedy != "" {
		p.say(in, dim, "Do: %s", phrase.Sentence(remedy))
	}
	for _, command := range commands {
		if !strings.Contains(remedy, command) {
			p.row(in+4, command)
		}
	}
}

// viewRefusals shows refusals. A server gets only the remedy for its first one.
func viewRefusals(p *page, in int, list []model.Refusal) {
	hasRemedy := map[topology.Addr]bool{}
	for n, r := range list {
		if n == 0 || !hasSameHeading(list[n-1], r) {
			p.row(in, cell{cmp.Or(r.Title, string(r.Subject)), warn}, cell{"(" + r.Rule + ")", dim})
		}
		p.say(in+4, plain, "%s", phrase.Sentence(r.Message))
		if n+1 < len(list) && hasSameHeading(r, list[n+1]) && list[n+1].Remedy == r.Remedy {
			continue
		}
		if r.Subject == "" || r.Title == "" || !hasRemedy[r.Subject] {
			viewRemedy(p, in+4, r.Remedy, r.Command)
		}
		hasRemedy[r.Subject] = true
	}
}

func hasSameHeading(a, b model.Refusal) bool {
	return a.Title == b.Title && a.Subject == b.Subject && a.Rule == b.Rule
}

// viewForce names the commands that override refusals, if they can override all of them.
func viewForce(p *page, in int, list []model.Refusal) {
	if len(list) > 0 && !slices.ContainsFunc(list, func(r model.Refusal) bool { return !r.Overridable }) {
		p.say(in, dim, "To override these checks, run `remora switchover CLUSTER --force`. If the primary has failed, "+
			"run `remora failover CLUSTER` instead. A forced failover can lose transactions.")
	}
}

// viewTopology shows a cluster's replication tree.
func viewTopology(p *page, t *api.TopologyReply) {
	r := t.Snapshot.Route
	writes := "· writes " + modeCell(r.Mode).text
	if t.Node != "" {
		writes = "· last known route: " + modeCell(r.Mode).text
	}
	p.row(0, cell{"Cluster " + t.Cluster + ":", bold}, "primary "+orNobody(r.Writer),
		fmt.Sprintf("· epoch %d", r.Epoch), writes, cell{"· " + p.instant(t.Snapshot.TakenAt), dim})
	if t.Node != "" {
		p.say(0, warn, "No leader is available, so this topology shows only what %s sees.", t.Node)
	}
	for _, line := range t.Lines {
		p.say(0, plain, "%s", line)
	}
	p.say(0, dim, "Legend: [lag, state, version, rw or ro, binlog_format, >> if log_replica_updates is on, GTID, "+
		"semi-sync]")
	for _, x := range t.Snapshot.Proxies {
		p.say(0, plain, "ProxySQL of %s: writes %s", x.Node, joined(" to ", modeCell(x.Mode).text, string(x.Writer)))
	}
}
