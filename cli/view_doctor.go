package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

var (
	severityTones = map[diagnostics.Severity]tone{diagnostics.Error: bad, diagnostics.Warning: warn,
		diagnostics.Unknown: warn, diagnostics.Hint: dim}
	severityLabels = map[diagnostics.Severity]string{diagnostics.Error: "ERROR  ", diagnostics.Warning: "WARNING",
		diagnostics.Unknown: "UNKNOWN", diagnostics.Hint: "HINT   "}
)

// viewReport shows each problem once, with the places where it exists.
func viewReport(p *page, r diagnostics.Report) {
	p.wrapped(0, cell{}, bold, summary(r))
	for _, c := range r.Readiness {
		if len(r.Readiness) == 1 || !c.Readiness.IsReady() {
			p.wrapped(0, cell{}, plain,
				fmt.Sprintf("Failover of %s: %s%s", c.Cluster, c.Readiness.Message, cmp.Or(outageWords(c.Readiness), ".")))
		}
	}
	for _, same := range problems(r) {
		viewProblem(p, r, same)
		p.wrapped(2, cell{"Why ", plain}, plain, same[0].Reason)
		viewAdvice(p, same)
	}
}

func viewProblem(p *page, r diagnostics.Report, same []diagnostics.Finding) {
	first := same[0]
	p.wrapped(0, cell{severityLabels[first.Severity], severityTones[first.Severity]}, plain,
		fmt.Sprintf("%s (%s) [%s]", phrase.Capitalize(first.Message), places(r, same), first.Check))
}

// summary returns the number of problems, and says whether a failover would work.
func summary(r diagnostics.Report) string {
	counts := map[diagnostics.Severity]int{}
	for _, same := range problems(r) {
		counts[same[0].Severity]++
	}
	var parts []string
	for _, c := range []struct {
		of   diagnostics.Severity
		word string
	}{{diagnostics.Error, "error"}, {diagnostics.Warning, "warning"}, {diagnostics.Unknown, "incomplete check"},
		{diagnostics.Hint, "hint"}} {
		if n := counts[c.of]; n > 0 {
			parts = append(parts, phrase.Count(n, c.word))
		}
	}
	text := strings.Join(parts, ", ") + "."
	if len(parts) == 0 {
		text = "No problems found."
	}
	text = joined(" ", text, r.Judge())
	if len(parts) == 0 {
		text += fmt.Sprintf(" Checked: %s, %s, %s.", phrase.Count(len(r.Clusters), "cluster"),
			phrase.Count(r.Servers, "server"), phrase.Count(r.Sidecars, "sidecar"))
	}
	return text
}

// problems groups findings that differ only in their place.
func problems(r diagnostics.Report) (list [][]diagnostics.Finding) {
	for _, f := range r.Findings {
		i := slices.IndexFunc(list, func(same []diagnostics.Finding) bool {
			return same[0].Check == f.Check && same[0].Severity == f.Severity && same[0].Cluster == f.Cluster &&
				same[0].Message == f.Message
		})
		if i < 0 {
			list = append(list, []diagnostics.Finding{f})
		} else {
			list[i] = append(list[i], f)
		}
	}
	return list
}

// places lists where a problem exists.
func places(r diagnostics.Report, same []diagnostics.Finding) string {
	text := xslices.Join(same, ", ", func(f diagnostics.Finding) string { return f.Location })
	switch cluster := same[0].Cluster; {
	case len(r.Clusters) == 1 && len(same) > 1 && len(same) == r.Servers && isServer(same[0].Location):
		return cmp.Or(phrase.When(len(same) == 2, "both servers"), fmt.Sprintf("all %d servers", len(same)))
	case len(r.Clusters) > 1 && cluster != "" && !strings.Contains(text, cluster):
		return text + ", cluster " + cluster
	}
	return text
}

// viewAdvice shows what to do. If several places need the same statements, it shows them once, with
// a list of the places.
func viewAdvice(p *page, same []diagnostics.Finding) {
	label := "Do  "
	say := func(text string) {
		if text != "" {
			p.wrapped(2, cell{label, plain}, plain, text)
			label = "    "
		}
	}
	if fixes := slices.IndexFunc(same, func(f diagnostics.Finding) bool { return f.Fix == nil }); fixes < 0 {
		say("Run `remora doctor --fix`.")
		say(same[0].Advice.Text)
		return
	}
	for rest := slices.Clone(same); len(rest) > 0; {
		a, on := rest[0].Advice, []string{}
		rest = slices.DeleteFunc(rest, func(f diagnostics.Finding) bool {
			equal := f.Advice.Place == a.Place && f.Advice.Text == a.Text && f.Advice.Precondition == a.Precondition &&
				slices.Equal(f.Advice.Statements, a.Statements)
			if equal && !slices.Contains(on, f.Advice.Target) {
				on = append(on, f.Advice.Target)
			}
			return equal
		})
		say(a.Precondition)
		if len(a.Statements) > 0 {
			say(whereToRun(a.Place, on))
			for _, st := range a.Statements {
				p.say(7, plain, "%s;", st) // in one line, so that it can be copied
			}
		}
		say(a.Text)
	}
}

// whereToRun describes where to run statements. In another place they can stop replication.
func whereToRun(place diagnostics.Place, on []string) string {
	names := strings.Join(on, ", ")
	switch {
	case place == diagnostics.OnPrimary:
		return "Run once on the primary " + names + ", never on a replica:"
	case place == diagnostics.OnProxy:
		return "In the ProxySQL admin interface on " + names + ":"
	case len(on) > 1:
		return "On each of " + names + ", run these statements in a single session:"
	}
	return "On " + names + ", in one session:"
}

// isServer reports whether the location of a finding is a database server, and not a node or its
// proxy.
func isServer(location string) bool {
	_, err := topology.ParseAddr(location)
	return err == nil && strings.Contains(location, ":")
}
