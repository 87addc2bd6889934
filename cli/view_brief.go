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
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// screen writes the first screen of `remora status`. A cluster with three servers usually fits a
// terminal of 100 × 24. No text is ever cut; only the history is left out if there is no room.
type screen struct{ *page }

const (
	briefIndent = 2
	labelWidth  = 10
	briefLines  = 23 // the prompt needs one
)

// viewBrief shows the clusters that need attention, the worst first, and then the others in a
// table.
func viewBrief(p *page, s *api.Status) {
	b, quiet := screen{p}, &table{head: []string{"CLUSTER", "WRITES", "PRIMARY", "FAILOVER"}}
	clusters := slices.Clone(s.Clusters)
	slices.SortStableFunc(clusters, func(x, y api.ClusterStatus) int {
		return y.Writes.Possible.Severity() - x.Writes.Possible.Severity()
	})
	if len(clusters) == 0 {
		p.say(0, warn, "%s", phrase.Sentence(errNoClusters.Error()))
		p.gap()
	}
	for n := range clusters {
		c := &clusters[n]
		if len(clusters) > 1 && isQuiet(c) {
			quiet.add(c.Name, headline(c.Writes.Possible), c.Primary, model.NewReadiness(c.Readiness.Level, "").Message)
			continue
		}
		b.cluster(s, c)
		if len(clusters) > 1 {
			p.gap()
		}
	}
	if p.table(0, quiet); len(quiet.rows) > 0 {
		p.gap()
	}
	b.field("Nodes", plain, nodesInBrief(s))
	b.field("Upgrade", plain, pendingUpgrade(s))
	b.field("More", dim, "remora status --verbose")
}

// isQuiet reports whether a cluster has nothing to report.
func isQuiet(c *api.ClusterStatus) bool {
	a := &c.Availability
	if a.News != "" || a.Reverted != "" || a.HasNoReader {
		return false
	}
	return c.Writes.Possible.IsNormal() && len(c.Next.Actions)+len(c.Operations)+len(c.Next.Losses) == 0
}

func (b screen) cluster(s *api.Status, c *api.ClusterStatus) {
	start := strings.Count(b.b.String(), "\n")
	b.headline(s, c)
	if c.Availability.News+c.Next.Cause+c.Activity+operationsInBrief(c) != "" || len(c.Next.Actions) > 0 || c.Site != nil {
		b.gap()
	}
	b.field("News", warn, c.Availability.News)
	for _, x := range c.Next.Losses {
		if x.Certainty == model.CertaintyKnown {
			b.field("Lost", bad, x.Message)
		} else {
			b.field("Data", plain, x.Message)
		}
	}
	if c.Writes.Possible != model.WritesImpossible {
		b.field("Affected", plain, c.Writes.Affected)
	}
	b.field("Why", plain, c.Next.Cause)
	b.field("Now", plain, phrase.When(c.Activity != "", "%s", phrase.Sentence(c.Activity)))
	b.actions(c.Next.Actions)
	b.field("Work", plain, phrase.When(c.Writes.Possible.IsNormal(), "%s", operationsInBrief(c)))
	if c.Site != nil {
		b.field("Site", plain, c.Site.Message)
	}
	b.gap()
	b.table(briefIndent, serversInBrief(c))
	b.gap()
	b.field("Reads", warn, oldReadsInBrief(c))
	if c.Next.Code != model.CodeProxyDrift {
		b.field("Reverted", warn, c.Availability.Reverted)
	}
	b.field("Paused", plain, pauseWords(b.page, c, s.TakenAt))
	b.field("Alone", warn, phrase.When(!c.AloneSince.IsZero() && c.Next.Code != "PrimaryAlone",
		"since %s; the commits since then may exist only on the primary", b.clock(c.AloneSince, s.TakenAt)))
	b.field("Failover", plain, readinessInBrief(c))
	b.field("Return", plain, c.Return)
	b.field("Also", plain, othersInBrief(s, c))
	const footer = 2
	used := strings.Count(b.b.String(), "\n") - start - max(0, len(c.Servers)-3)
	if last := b.last(s, c); used+len(b.wrap(briefIndent+labelWidth, last))+footer <= briefLines {
		b.field("Last", plain, last)
	}
}

func (b screen) headline(s *api.Status, c *api.ClusterStatus) {
	head, state, loss := clusterHeadline(c.Writes), "", ""
	if c.Writes.Certainty == model.CertaintyPossible {
		head.text += " (" + c.Writes.Reservation() + ")"
	}
	if c.Availability.HasNoReader {
		head.text, head.tone = head.text+", AND NO SERVER GETS READS", bad
	}
	switch since := c.Writes.Since; {
	case c.Writes.Possible.IsNormal():
		state = "· " + string(c.State) + phrase.When(c.Observed, " · Observed only")
	case c.Writes.AwaitsManagement():
		state = "· Observed only"
	case !since.IsZero():
		state = fmt.Sprintf("for %s, since %s", long(s.TakenAt.Sub(since)), b.clock(since, s.TakenAt))
	}
	isKnown := func(x model.LossNotice) bool { return x.Certainty == model.CertaintyKnown }
	if c.Writes.Possible.IsNormal() {
		if slices.ContainsFunc(c.Next.Losses, isKnown) {
			head.tone, loss = warn, "TRANSACTIONS WERE LOST"
		} else if len(c.Next.Losses) > 0 {
			loss = "a loss is possible"
		}
	}
	b.row(0, cell{c.Name + ":", bold}, head, joined(" · ", state, c.Next.Work, loss))
}

// actions shows the next step, each further one that is harmless, and the first command after them.
// It leaves out later advice to wait.
func (b screen) actions(list []advice.Action) {
	for n, a := range list {
		label, look := "Do", bold
		if n > 0 {
			label, look = "Otherwise", plain
			if list[0].Kind == advice.ReviewSaved {
				label = "Then"
			}
		}
		isRepeated := a.Command != "" && a.Command == list[0].Command
		if n > 0 && (isRepeated || (a.Command == "" && !isHarmlessStep(a))) {
			continue
		}
		if a.Cost == advice.CanLoseData {
			a.Text = "CAN LOSE DATA: " + a.Text
		}
		b.field(label, look, a.Text+phrase.When(a.Page != "" && n == 0, " See %s.", a.Page))
		if a.Command != "" {
			b.say(briefIndent+labelWidth, look, "$ %s", a.Command)
		}
		if n > 0 && a.Command != "" && !slices.ContainsFunc(list[n+1:], isHarmlessStep) {
			return
		}
	}
}

func isHarmlessStep(a advice.Action) bool {
	return a.Cost == advice.Harmless && a.Kind != advice.Wait
}

// field writes a text beside a label.
func (b screen) field(label string, t tone, text string) {
	b.wrapped(briefIndent, cell{fmt.Sprintf("%-*s", labelWidth-1, label), dim}, t, text)
}

func serversInBrief(c *api.ClusterStatus) *table {
	t := &table{head: []string{"SERVER", "ROLE", "STATE", "LAG", "READS", "ACKS"}}
	for _, i := range c.Servers {
		role, lag := cell{i.Role, roleTone(i.Role)}, spanOf(i.Lag)
		switch r := c.Recovery; {
		case r != nil && i.Addr == r.Intent.From:
			role = cell{"old primary", plain}
		case r != nil && i.Addr == r.Intent.To:
			role = cell{"new primary", good}
		case i.Role == "detached" && i.Reach != topology.Up:
			role = cell{}
		}
		if i.Reach != topology.Up {
			lag = "" // an old value
		}
		acknowledges := phrase.When(i.Source != "" && i.Reach != topology.Stuck, "%s", yesOrNo(i.Acknowledges))
		t.add(i.Addr, role, stateInBrief(c, &i), lag, yesOrNo(i.ServesReads), acknowledges)
	}
	return t
}

func stateInBrief(c *api.ClusterStatus, i *api.ServerStatus) (state cell) {
	switch {
	case i.Reach != topology.Up:
		state = cell{cmp.Or(map[topology.Reachability]string{topology.Down: "down", topology.Stuck: "responds, but unreadable",
			topology.Partial: "partly unreachable"}[i.Reach], "not read yet"), reachTone(i.Reach)}
		if i.ReadingAge != nil {
			state.text += " for " + long(i.ReadingAge.D())
		}
	case i.Source == "" && i.ReadOnly:
		state = cell{"read-only", writable(i).tone}
	case i.Source == "":
		state = cell{"writable", writable(i).tone}
	case c.Recovery != nil && i.SQL == topology.ThreadYes && i.Unapplied > 0:
		state = cell{"applying, " + phrase.Count(i.Unapplied, "transaction") + " left", plain}
	case c.Recovery != nil && i.SQL == topology.ThreadYes && i.IO != topology.ThreadYes:
		state = cell{"waiting for the new primary", plain}
	default:
		state = replication(i)
		state.text = phrase.When(!i.ReadOnly, "writable, ") + strings.Replace(state.text, "from ", "replicating from ", 1)
	}
	if d, ok := xslices.Find(c.Downtimes, func(d model.Downtime) bool { return d.Server == i.Addr }); ok {
		state.text += cmp.Or(phrase.When(i.IsDraining, ", draining"), phrase.When(d.IsDrain(), ", drained"), ", in downtime")
	}
	return state
}

// operationsInBrief describes the operations that run or are scheduled.
func operationsInBrief(c *api.ClusterStatus) string {
	return xslices.Join(xslices.Filter(c.Operations, func(op model.Operation) bool { return op.IsOpen() }), " ",
		func(op model.Operation) string {
			return fmt.Sprintf("%s (%s): %s.", phrase.Capitalize(op.String()), op.ID, progressWords(&op))
		})
}

// readinessInBrief is empty during an outage, because the cause already says why there is no
// failover.
func readinessInBrief(c *api.ClusterStatus) string {
	if c.Recovery != nil || c.Writes.Possible == model.WritesImpossible || c.Paused != nil {
		return ""
	}
	text := c.Readiness.Message
	if level, why, _ := strings.Cut(text, ": "); why != "" && strings.Contains(strings.ToLower(c.Next.Cause),
		strings.ToLower(why)) {
		text = level
	}
	return text + phrase.When(c.Durability == policy.SemiSync && c.Readiness.IsReady(), " (semi_sync)") + outageWords(c.Readiness)
}

// oldReadsInBrief says how old the data of a replica are that serves reads instead of the primary.
func oldReadsInBrief(c *api.ClusterStatus) string {
	x, isFound := xslices.Find(c.Findings, func(x model.Finding) bool { return x.Code == "ReadsAreOld" })
	return phrase.When(isFound, "%s", phrase.Sentence(x.Message))
}

// othersInBrief names the problems that the first screen does not explain.
func othersInBrief(s *api.Status, c *api.ClusterStatus) string {
	var list []string
	for _, g := range diagnosis.GroupFindings(c.Findings) {
		x := g.Findings[0]
		if !isExplained(c, &x) && !x.IsPlanned && (x.Priority < diagnosis.Advice || c.Writes.Possible.IsNormal()) {
			list = append(list, g.Title)
		}
	}
	for _, n := range s.Nodes {
		list = append(list, xslices.Map(n.Notices, func(text string) string { return n.Name + ": " + text })...)
	}
	return xslices.Join(append(list, c.Readiness.Warnings...), " ", phrase.Sentence)
}

func (b screen) last(s *api.Status, c *api.ClusterStatus) string {
	if c.Last == nil || c.Recovery != nil || c.Availability.News != "" {
		return ""
	}
	return lastWords(b.page, c.Last, s.TakenAt)
}

func nodesInBrief(s *api.Status) string {
	reporting, voters, by := 0, 0, map[string]int{}
	for n := range s.Nodes {
		node := &s.Nodes[n]
		if node.Membership == "agent" {
			continue
		}
		voters++
		if node.Role == "leader" || node.Role == "follower" {
			reporting++
		}
		if !node.Witness {
			by[proxyWrites(node).text]++
		}
	}
	text := fmt.Sprintf("%d of %d sidecars report, leader %s", reporting, voters, s.Leader)
	for _, x := range []string{"open", "paused", "fenced"} {
		text += phrase.When(by[x] > 0, " · %s %s", phrase.Plural(by[x], "proxy is", "proxies are"), x)
	}
	if a := s.Agents; a != nil {
		text += fmt.Sprintf(" · %d of %d agents up to date", a.UpToDate, a.Total)
	}
	return text
}

// viewPrimaries is the part of the first screen without a leader that describes the clusters.
func viewPrimaries(p *page, s *api.Status) {
	t := &table{head: []string{"CLUSTER", "LAST KNOWN PRIMARY", "AS SEEN BY " + s.Node}}
	for n := range s.Clusters {
		c := &s.Clusters[n]
		i, _ := xslices.Find(c.Servers, func(i api.ServerStatus) bool { return i.Addr == c.Primary })
		t.add(c.Name, orNobody(c.Primary), stateInBrief(c, &i))
	}
	p.gap()
	p.table(briefIndent, t)
}

// isExplained reports whether the first lines of the screen already describe a finding.
func isExplained(c *api.ClusterStatus, x *model.Finding) bool {
	switch {
	case x.Code == c.Next.Code || x.Code == "Paused" || x.Code == "PrimaryAlone":
		return true
	case !c.Writes.Possible.IsNormal() && x.Server == c.Primary:
		return true
	case c.Recovery != nil && x.Server == c.Recovery.Intent.From:
		return true
	}
	isInNextStep := x.Server != "" && len(c.Next.Actions) > 0 && slices.Contains(c.Next.Actions[0].Servers, x.Server)
	return isInNextStep && c.Writes.Possible == model.WritesImpossible
}

func yesOrNo(isYes bool) string {
	if isYes {
		return "yes"
	}
	return "no"
}

func warnUnless(isGood bool) tone {
	if isGood {
		return good
	}
	return warn
}
