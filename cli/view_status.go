package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// detail selects additional parts of a status.
type detail struct {
	watchers bool // the sidecars that observe each server
	evidence bool // all details, with the evidence of each finding
}

// viewStatus shows the sidecars and the clusters.
func viewStatus(p *page, s *api.Status, d detail) {
	isBrief := !d.evidence && !d.watchers
	switch {
	case s.Leader == "":
		if viewLeaderless(p, s); isBrief {
			viewPrimaries(p, s)
			return
		}
	case isBrief:
		viewBrief(p, s)
		return
	default:
		viewAnswer(p, s)
		viewFleet(p, s)
	}
	for i := range s.Clusters {
		viewCluster(p, s, &s.Clusters[i], d)
	}
}

// viewAnswer shows the answer for the fleet. Its details are in the part about the cluster.
func viewAnswer(p *page, s *api.Status) {
	a := answerOf(s)
	words := a.Headline + phrase.When(a.Reservation != "", " (%s)", a.Reservation) +
		phrase.When(a.Work != "", "; %s", a.Work) + "."
	if a.More > 0 {
		words += " " + phrase.Plural(a.More, "more cluster has", "more clusters have") + " problems."
	}
	p.row(0, cell{words, headline(a.Possible).tone})
	if len(s.Clusters) == 0 {
		p.say(2, warn, "! %v", errNoClusters)
	}
	for _, loss := range a.Losses {
		look := warn
		if loss.Certainty == model.CertaintyKnown {
			look = bad
		}
		p.say(2, look, "! %s See `remora recovery show %s`, then run `remora recovery ack`.", loss.Message, loss.Recovery)
	}
	for _, warning := range a.Warnings {
		p.say(2, warn, "! %s", warning)
	}
}

// answerOf returns the answer for the clusters in a status.
func answerOf(s *api.Status) model.Availability {
	list := make([]*model.Availability, len(s.Clusters))
	for i := range s.Clusters {
		c := &s.Clusters[i]
		a := model.AvailabilityOf(c.Name, c.Writes, c.Activity, nil)
		a.Warnings, a.Losses, a.Work = c.Availability.Warnings, c.Next.Losses, c.Next.Work
		list[i] = &a
	}
	return model.FleetAvailability(list)
}

func viewFleet(p *page, s *api.Status) {
	reporting, voters := 0, 0
	t := &table{head: []string{"NODE", "SIDECAR", "VERSION", "REPORTED", "LEASE", "PROXYSQL", "WRITES"}}
	for _, n := range s.Nodes {
		if n.Membership != "agent" {
			voters++
		}
		if n.Role == "leader" || n.Role == "follower" {
			reporting++
		}
		reported := "never"
		if n.ReportAge != nil {
			reported = phrase.Duration(n.ReportAge.D()) + " ago"
		}
		lease := cell{spanOf(n.Lease), plain}
		if n.Lease != nil && *n.Lease <= 0 {
			lease = cell{"expired", bad}
		}
		t.add(n.Name, cell{n.Role, roleTone(n.Role)}, n.Version, reported, lease, n.ProxyVersion, proxyWrites(&n))
	}
	p.row(0, cell{"Fleet:", bold}, cell{"leader " + s.Leader, good},
		fmt.Sprintf("· %d of %d sidecars reporting · %s", reporting, voters, p.instant(s.TakenAt)))
	p.table(2, t)
	if a := s.Agents; a != nil {
		p.row(2, cell{"Agents:", bold}, cell{fmt.Sprintf("%d of %d up to date", a.UpToDate, a.Total),
			warnUnless(a.UpToDate == a.Total)},
			phrase.When(a.Total-a.UpToDate > len(s.Nodes)-voters, "· `remora node list` shows all agents"))
	}
	if text := pendingUpgrade(s); text != "" {
		p.say(2, plain, "%s", text)
	}
	viewTroubles(p, s.Nodes)
}

func viewTroubles(p *page, nodes []api.NodeStatus) {
	for _, n := range nodes {
		for _, trouble := range slices.Concat(n.Problems, n.Notices) {
			p.row(2, cell{n.Name + ":", warn}, cell{trouble, warn})
		}
	}
}

// proxyWrites describes what the ProxySQL of a node does with writes.
func proxyWrites(n *api.NodeStatus) cell {
	if n.Phase != "" {
		return cell{n.Phase, warn}
	}
	switch {
	case n.Witness:
		return cell{"witness", dim}
	case n.Role == "silent":
		return cell{topology.SidecarSilent, warn}
	case n.Role == "unknown" || len(n.WriterModes) == 0:
		return cell{cmp.Or(n.ProxyFault, "not known"), warn}
	}
	of := map[topology.Mode][]string{}
	for _, cluster := range slices.Sorted(maps.Keys(n.WriterModes)) {
		of[n.WriterModes[cluster]] = append(of[n.WriterModes[cluster]], cluster)
	}
	if len(of) == 1 {
		for mode := range of {
			return modeCell(mode)
		}
	}
	var parts []string
	for _, mode := range slices.Sorted(maps.Keys(of)) {
		names := strings.Join(of[mode], ", ")
		if len(of[mode]) > 2 {
			names = phrase.Count(len(of[mode]), "cluster")
		}
		parts = append(parts, fmt.Sprintf("%s: %s", modeCell(mode).text, names))
	}
	return cell{strings.Join(parts, "; "), warn}
}

// modeCell describes what a proxy does with writes.
func modeCell(m topology.Mode) cell {
	switch m {
	case topology.Open:
		return cell{"open", good}
	case topology.Paused:
		return cell{"paused", warn}
	case topology.Fenced:
		return cell{"fenced", bad}
	case topology.Observed:
		return cell{"not managed", dim}
	default:
		return cell{"not known", warn}
	}
}

func clusterHeadline(w model.Writes) cell {
	if w.AwaitsManagement() {
		return cell{"not routed by the proxies", warn}
	}
	return headline(w.Possible)
}

// headline describes in a few words whether clients can write.
func headline(w model.Possible) cell {
	switch w {
	case model.WritesPossible:
		return cell{"clients can write", good}
	case model.WritesElsewhere:
		return cell{"standby", good}
	case model.WritesPartly:
		return cell{"SOME CLIENTS CANNOT WRITE", bad}
	case model.WritesImpossible:
		return cell{"NOBODY CAN WRITE", bad}
	default:
		return cell{"CANNOT TELL WHETHER CLIENTS CAN WRITE", bad}
	}
}

func viewCluster(p *page, s *api.Status, c *api.ClusterStatus, d detail) {
	p.gap()
	failovers := cell{"· failover: " + string(c.Failover), plain}
	switch {
	case c.Observed:
		failovers = cell{"· failover: not by Remora", warn}
	case c.Paused != nil:
		failovers = cell{"· failover: paused", warn}
	case s.Leader == "":
		failovers = cell{"· failover: needs a leader", warn}
	case c.Failover != policy.Automatic:
		failovers.tone = warn
	}
	if s.Leader == "" {
		p.row(0, cell{"Cluster " + c.Name + ":", bold}, "last known primary "+orNobody(c.Primary), failovers)
	} else {
		p.row(0, cell{"Cluster " + c.Name + ":", bold}, clusterHeadline(c.Writes),
			phrase.When(c.State != "", "· %s", c.State), "· primary "+orNobody(c.Primary), failovers)
		affected := c.Writes.Affected
		if since := c.Writes.Since; affected != "" && !since.IsZero() {
			affected += ", since " + p.ago(since, s.TakenAt)
		}
		p.label("Affected", plain, affected)
		p.label("Cause", plain, c.Writes.Cause)
		viewActions(p, 2, c.Writes.Actions)
	}
	if r := c.Recovery; r != nil {
		p.label("Now", warn, fmt.Sprintf("%s %s, started %s, recovery %s", r.Intent.Kind, fromTo(&r.Intent, r.To),
			p.ago(r.Intent.At, s.TakenAt), r.Intent.ID))
	}
	viewPause(p, c, s.TakenAt)
	if c.Recovery == nil && s.Leader != "" && c.Writes.Possible != model.WritesImpossible {
		viewReadiness(p, c.Readiness)
	}
	p.label("Remora", plain, c.Activity)
	viewHeld(p, c)
	if r := c.Last; r != nil {
		p.label("Last", plain, lastWords(p, r, s.TakenAt))
	}
	for _, x := range c.Downtimes {
		p.label("Downtime", warn, fmt.Sprintf("%s until %s%s", x.Server, endOfDowntime(p, &x, s.TakenAt),
			parenthesis(x.By, x.Reason)))
	}
	p.label("Work", plain, operationsInBrief(c))
	viewServers(p, c.Servers, d.watchers)
	if list := slices.DeleteFunc(slices.Clone(c.Findings),
		func(f model.Finding) bool { return saidByCause(c, f) }); len(list) > 0 {
		p.gap()
		viewFindings(p, 2, list, c.Downtimes, d.evidence)
	}
}

// viewReadiness shows whether a failover would work.
func viewReadiness(p *page, r model.Readiness) {
	look := warn
	if r.IsReady() {
		look = plain
	}
	p.label("Failover", look, r.Message+outageWords(r))
	for _, line := range r.Evidence {
		p.label("", dim, phrase.Sentence(line))
	}
}

// outageWords is the sentence that follows the readiness; empty without an estimate.
func outageWords(r model.Readiness) string {
	return phrase.When(r.Outage.Message != "", ". %s", phrase.Sentence(r.Outage.Message))
}

// pauseWords describe who has paused the cluster, and how to end that; empty without a pause.
func pauseWords(p *page, c *api.ClusterStatus, now time.Time) string {
	var pauses []string
	for _, x := range c.Paused.All() {
		words := "by " + joined(": ", x.By, x.Reason)
		if !x.Until.IsZero() {
			words = "until " + p.moment(x.Until, now) + " " + words
		}
		if x.Fleet {
			words = "all clusters, " + words
		}
		pauses = append(pauses, words)
	}
	return phrase.When(len(pauses) > 0, "%s. To end it: %s", strings.Join(pauses, "; "), c.Paused.Resume(c.Name))
}

// viewPause shows a pause, and what Remora would do without it.
func viewPause(p *page, c *api.ClusterStatus, now time.Time) {
	p.label("Paused", warn, pauseWords(p, c, now))
	if c.Observed {
		p.label("Observed", warn, "This cluster is in observe mode. To let Remora manage it, run: remora cluster manage "+c.Name)
	}
	p.label("Skipped", warn, strings.Join(c.Suppressed, "; "))
}

// saidByCause reports whether the line "Cause" or "Paused" already describes a finding.
func saidByCause(c *api.ClusterStatus, f model.Finding) bool {
	if f.Code == "Paused" || f.Code == "Observed" {
		return c.Paused != nil || c.Observed
	}
	return len(c.Writes.Actions) > 0 && slices.Contains([]model.Code{"NoWriteableMaster", "PrimaryBlocksWrites"},
		f.Code)
}

// viewHeld shows what prevents a failover, unless the line "Cause" already describes it.
func viewHeld(p *page, c *api.ClusterStatus) {
	list := c.Refusals
	if len(list) == 0 {
		list = c.FailoverBlockers
	}
	shown := map[string]bool{}
	for _, r := range list {
		hasOwnLine := r.Rule == model.RulePaused || r.Rule == model.RuleObserved
		isOnlySummary := r.Rule == model.RuleNoCandidate && len(list) > 1
		isInCause := strings.Contains(strings.ToLower(c.Writes.Cause), strings.ToLower(r.Message))
		if shown[r.Message] || hasOwnLine || isOnlySummary || isInCause {
			continue
		}
		shown[r.Message] = true
		p.label("Blocked", warn, r.Message)
	}
}

// lastWords summarizes the last recovery.
func lastWords(p *page, r *model.Recovery, now time.Time) string {
	at := r.RoutedAt
	if at.IsZero() {
		at = r.EndedAt
	}
	words := fmt.Sprintf("%s %s, %s, %s%s, recovery %s", kindInWords(&r.Intent), fromTo(&r.Intent, r.To),
		outcomeOf(r).text,
		p.ago(at, now), writesImpossible(r), r.Intent.ID)
	if r.Acknowledged != nil {
		words += ", acknowledged by " + r.Acknowledged.By
	}
	return words
}

// parenthesis puts texts in parentheses: " (root: new disks)".
func parenthesis(parts ...string) string {
	if words := joined(": ", parts...); words != "" {
		return " (" + words + ")"
	}
	return ""
}

// unhealthy reports whether some clients cannot write, that this is not known, or a finding
// requires a recovery or is urgent.
func unhealthy(s *api.Status) bool {
	return s.Leader == "" || len(s.Clusters) == 0 || slices.ContainsFunc(s.Clusters, func(c api.ClusterStatus) bool {
		isFine := c.Writes.Possible.IsNormal() || c.Writes.AwaitsManagement()
		return c.Primary == "" || !isFine ||
			slices.ContainsFunc(c.Findings, func(f model.Finding) bool {
				return f.Recovery != "" ||
					f.Priority == diagnosis.Urgent
			})
	})
}
