package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// screen writes the first screen of `remora status`. Each part has a maximum number of lines, so
// that a cluster with three servers fits a terminal of 100 × 24.
type screen struct {
	*page
	columns int
}

const (
	briefIndent = 2
	labelWidth  = 10
	briefLines  = 23 // the prompt needs one
)

// viewBrief shows the clusters that need attention, the worst first, and then the others in a
// table.
func viewBrief(p *page, s *api.Status, columns int) {
	b, quiet := screen{p, columns}, &table{head: []string{"CLUSTER", "WRITES", "PRIMARY", "FAILOVER"}}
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
		if len(clusters) > 1 && c.Writes.Possible.IsNormal() && len(c.Next.Actions)+len(c.Operations) == 0 {
			quiet.add(c.Name, headline(c.Writes.Possible), c.Primary, phrase.Clip(c.Readiness.Message, 44))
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
	b.field("Nodes", plain, nodesInBrief(s), 1)
	b.field("More", dim, "remora status --verbose", 1)
}

func (b screen) cluster(s *api.Status, c *api.ClusterStatus) {
	start := strings.Count(b.b.String(), "\n")
	b.headline(s, c)
	if c.Next.Cause+c.Activity+operationsInBrief(c) != "" || len(c.Next.Actions) > 0 || c.Site != nil {
		b.gap()
	}
	b.field("Lost", bad, xslices.Join(c.Next.Losses, " ", func(x failover.LossNotice) string { return x.Message }), 1)
	if c.Writes.Possible != failover.WritesImpossible {
		b.field("Affected", plain, c.Writes.Affected, 1)
	}
	b.field("Why", plain, c.Next.Cause, 4)
	b.field("Now", plain, phrase.When(c.Activity != "", "%s", phrase.Sentence(c.Activity)), 2)
	b.actions(c.Next.Actions)
	b.field("Work", plain, phrase.When(c.Writes.Possible.IsNormal(), "%s", operationsInBrief(c)), 2)
	if c.Site != nil {
		b.field("Site", plain, c.Site.Message, 2)
	}
	b.gap()
	b.table(briefIndent, serversInBrief(c))
	b.gap()
	// The rest is the least important, and gets the lines that are left. Two are for the footer.
	for _, x := range [][2]string{{"Paused", pauseWords(b.page, c, s.TakenAt)}, {"Failover", readinessInBrief(c)},
		{"Also", othersInBrief(s, c)},
		{"Last", b.last(s, c)}} {
		used := strings.Count(b.b.String(), "\n") - start - max(0, len(c.Instances)-3)
		b.field(x[0], plain, x[1], min(2, briefLines-2-used))
	}
}

func (b screen) headline(s *api.Status, c *api.ClusterStatus) {
	head, rest := headline(c.Writes.Possible), ""
	switch since := c.Writes.Since; {
	case c.Writes.Possible.IsNormal():
		rest = "· " + string(c.State) + phrase.When(c.Observed, " · Observed only") + phrase.When(len(c.Next.Losses) > 0,
			" · TRANSACTIONS WERE LOST")
		if len(c.Next.Losses) > 0 {
			head.tone = warn
		}
	case !since.IsZero():
		rest = fmt.Sprintf("for %s, since %s", long(s.TakenAt.Sub(since)), b.clock(since, s.TakenAt))
	}
	b.row(0, cell{c.Name + ":", bold}, head, rest)
}

// actions shows the next step, and the first command after it.
func (b screen) actions(list []advice.Action) {
	for n, a := range list {
		label, look, lines := "Do", bold, 3
		if n > 0 {
			label, look, lines = map[bool]string{true: "Then", false: "Otherwise"}[list[0].Kind == advice.ReviewSaved], plain, 2
		}
		if n > 0 && a.Command == "" {
			continue
		}
		if a.Cost == advice.CanLoseData {
			a.Text = "CAN LOSE DATA: " + a.Text
		}
		b.field(label, look, a.Text+phrase.When(a.Page != "" && n == 0, " See %s.", a.Page), lines)
		if a.Command != "" {
			b.say(briefIndent+labelWidth, look, "$ %s", a.Command)
		}
		if n > 0 {
			return
		}
	}
}

// field writes a text beside a label, on at most some lines. It marks where it has cut the text.
func (b screen) field(label string, t tone, text string, most int) {
	room := max(40, b.columns-briefIndent-labelWidth)
	var lines []string
	for _, word := range strings.Fields(clean(text)) {
		if n := len(lines) - 1; n >= 0 && utf8.RuneCountInString(lines[n]+" "+word) <= room {
			lines[n] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	for n, line := range lines[:max(0, min(most, len(lines)))] {
		if runes := []rune(line); n == most-1 && len(lines) > most || len(runes) > room {
			line = string(runes[:min(len(runes), room-2)]) + " …"
		}
		b.row(briefIndent, cell{fmt.Sprintf("%-*s", labelWidth-1, label), dim}, cell{line, t})
		label = ""
	}
}

func serversInBrief(c *api.ClusterStatus) *table {
	t := &table{head: []string{"SERVER", "ROLE", "STATE", "LAG", "READS", "ACKS"}}
	for _, i := range c.Instances {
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
		yes := map[bool]string{true: "yes", false: "no"}
		t.add(i.Addr, role, stateInBrief(c, &i), lag, yes[i.ServesReads], phrase.When(i.Source != "", "%s",
			yes[i.Acknowledges]))
	}
	return t
}

func stateInBrief(c *api.ClusterStatus, i *api.InstanceStatus) (state cell) {
	switch {
	case i.Reach != topology.Up:
		state = cell{cmp.Or(map[topology.Verdict]string{topology.Down: "down", topology.Stuck: "responds with errors",
			topology.Partial: "partly unreachable"}[i.Reach], "not read yet"), reachTone(i.Reach)}
		if i.ReadingAge != nil {
			state.text += " for " + long(i.ReadingAge.D())
		}
	case i.Member != "":
		state = memberState(i)
	case i.Source == "":
		state = cell{map[bool]string{true: "read-only", false: "writable"}[i.ReadOnly], writable(i).tone}
	case c.Recovery != nil && i.SQL == topology.ThreadYes && i.Unapplied > 0:
		state = cell{"applying, " + phrase.Count(i.Unapplied, "transaction") + " left", plain}
	case c.Recovery != nil && i.SQL == topology.ThreadYes && i.IO != topology.ThreadYes:
		state = cell{"waiting for the new primary", plain}
	default:
		state = replication(i)
		state.text = phrase.When(!i.ReadOnly, "writable, ") + strings.Replace(state.text, "from ", "replicating from ", 1)
	}
	if d, ok := xslices.Find(c.Downtimes, func(d failover.Downtime) bool { return d.Instance == i.Addr }); ok {
		state.text += cmp.Or(phrase.When(d.IsDrain(), ", drained"), ", in downtime")
	}
	return state
}

func memberState(i *api.InstanceStatus) cell {
	return cell{string(i.Member) + phrase.When(i.ReadOnly, ", read-only"),
		map[bool]tone{true: good, false: warn}[i.Member == topology.Synced]}
}

// operationsInBrief describes the operations that run or are scheduled.
func operationsInBrief(c *api.ClusterStatus) string {
	return xslices.Join(xslices.Filter(c.Operations, func(op failover.Operation) bool { return op.IsOpen() }), " ",
		func(op failover.Operation) string {
			return fmt.Sprintf("%s (%s): %s.", phrase.Capitalize(op.String()), op.ID, progressWords(&op))
		})
}

// readinessInBrief is empty during an outage, because the cause already says why there is no
// failover.
func readinessInBrief(c *api.ClusterStatus) string {
	if c.Recovery != nil || c.Writes.Possible == failover.WritesImpossible || c.Paused != nil {
		return ""
	}
	text := c.Readiness.Message
	if level, why, _ := strings.Cut(text, ": "); why != "" && strings.Contains(strings.ToLower(c.Next.Cause),
		strings.ToLower(why)) {
		text = level
	}
	return text + phrase.When(c.Durability == policy.SemiSync && c.Readiness.IsReady(), " (semi_sync)")
}

// othersInBrief names the problems that the first screen does not explain.
func othersInBrief(s *api.Status, c *api.ClusterStatus) string {
	var list []string
	for _, g := range diagnosis.GroupFindings(c.Findings) {
		x := g.Findings[0]
		isExplained := x.Code == c.Next.Code || !c.Writes.Possible.IsNormal() && x.Instance == c.Primary ||
			c.Recovery != nil && x.Instance == c.Recovery.Intent.From || x.Code == "Paused" ||
			x.Instance != "" && c.Writes.Possible == failover.WritesImpossible && len(c.Next.Actions) > 0 &&
				slices.Contains(c.Next.Actions[0].Instances, x.Instance)
		if !isExplained && (x.Priority < diagnosis.Advice || c.Writes.Possible.IsNormal()) {
			list = append(list, g.Title)
		}
	}
	for _, n := range s.Nodes {
		list = append(list, xslices.Map(n.Notices, func(text string) string { return n.Name + ": " + text })...)
	}
	return xslices.Join(append(list, c.Readiness.Warnings...), " ", phrase.Sentence)
}

func (b screen) last(s *api.Status, c *api.ClusterStatus) string {
	if c.Last == nil || c.Recovery != nil {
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
		if voters++; node.Role == "leader" || node.Role == "follower" {
			reporting++
		}
		if !node.Witness {
			by[proxyWrites(node).text]++
		}
	}
	text := fmt.Sprintf("%d of %d sidecars report, leader %s", reporting, voters, s.Leader)
	for _, x := range [][2]string{{"open", "open"}, {"paused", "paused"}, {"closed", "fenced"}} {
		text += phrase.When(by[x[0]] > 0, " · %s %s", phrase.Plural(by[x[0]], "proxy is", "proxies are"), x[1])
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
		i, _ := xslices.Find(c.Instances, func(i api.InstanceStatus) bool { return i.Addr == c.Primary })
		t.add(c.Name, orNobody(c.Primary), stateInBrief(c, &i))
	}
	p.gap()
	p.table(briefIndent, t)
}
