package cli

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover"
)

// viewFindings lists findings, with their evidence if requested.
func viewFindings(p *page, in int, list []failover.Finding, downtimes []failover.Downtime, evidence bool) {
	for _, f := range list {
		t, calls := warn, ""
		if f.Recovery != "" {
			t, calls = bad, fmt.Sprintf("(requires a %s)", f.Recovery)
		}
		if slices.ContainsFunc(downtimes, func(d failover.Downtime) bool { return d.Instance == f.Instance }) {
			t, calls = dim, "(in downtime)"
		}
		p.row(in, cell{fmt.Sprintf("%d", f.Priority), dim}, cell{string(f.Code), t}, cell{string(f.Instance), plain},
			cell{calls, t})
		p.say(in+4, plain, "%s", f.Message)
		if f.Remedy != "" {
			p.say(in+4, dim, "Do: %s", f.Remedy)
		}
		if !evidence {
			continue
		}
		for _, e := range f.Evidence {
			p.say(in+4, dim, "- %s", e)
		}
	}
}

func viewRefusals(p *page, in int, list []failover.Refusal) {
	for _, r := range list {
		p.row(in, cell{r.Rule, warn}, cell{string(r.Subject), plain})
		p.say(in+4, plain, "%s", r.Message)
		if r.Remedy != "" {
			p.say(in+4, dim, "To change that: %s", r.Remedy)
		}
		if r.Overridable {
			p.say(in+4, dim, "`remora switchover --force` and `remora failover` override this")
		}
	}
}

// viewTopology shows a cluster's replication tree.
func viewTopology(p *page, t *api.TopologyReply) {
	r := t.Snapshot.Route
	writes := "· writes " + modeCell(r.Mode).text
	if t.Node != "" { // without a leader, proxies close
		writes = "· last known route: " + modeCell(r.Mode).text
	}
	p.row(0, cell{"Cluster " + t.Cluster + ":", bold}, cell{"primary " + orNobody(r.Writer), plain},
		cell{fmt.Sprintf("· epoch %d", r.Epoch), plain}, cell{writes, plain}, cell{"· " + p.instant(t.Snapshot.TakenAt), dim})
	if t.Node != "" {
		p.say(0, warn, "No leader answers. This is the view of %s.", t.Node)
	}
	for _, line := range t.Lines {
		p.say(0, plain, "%s", line)
	}
	p.say(0, dim, "[lag, state, version, rw or ro, binary log format, >>: logs replicated transactions, GTID, semi-sync]")
	for _, x := range t.Snapshot.Proxies {
		p.say(0, plain, "ProxySQL of %s: writes %s", x.Node, joined(" to ", modeCell(x.Mode).text, string(x.Writer)))
	}
}
