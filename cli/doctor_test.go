package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
)

// reportOf returns a report with one finding for each given severity.
func reportOf(severities ...diagnostics.Severity) diagnostics.Report {
	r := diagnostics.Report{Node: "r1", Clusters: []string{"main"}, Servers: 3, Sidecars: 3, Checks: 40, Ready: true,
		Findings: []diagnostics.Finding{}}
	for _, s := range severities {
		r.Findings = append(r.Findings, diagnostics.Finding{Check: "check_" + string(s), Severity: s, Cluster: "main",
			Location: "db2:3306",
			Message:  "it is " + string(s), Reason: "Because of " + string(s) + ".", Advice: diagnostics.Advice{Text: "Do " + string(s) + "."}})
	}
	return r
}

// fixableReport returns a report with a finding that --fix can correct.
func fixableReport() diagnostics.Report {
	r := reportOf(diagnostics.Warning)
	r.Findings[0].Fix = &diagnostics.Fix{Cluster: "main", Server: "db2:3306",
		Settings: []model.Setting{{Method: model.SetPersist, Name: "sync_binlog", Value: "1"}}}
	return r
}

func TestDoctor(t *testing.T) {
	well, repaired := reportOf(), fixableReport()
	repaired.Findings = nil
	paused := reportOf(diagnostics.Warning)
	paused.Paused = []string{"main"}
	for name, c := range map[string]struct {
		reports     []diagnostics.Report
		args        string
		in          string
		interactive bool
		code        int
		texts       []string
		repairs     int
	}{
		"no problems":                 {reports: []diagnostics.Report{well}, args: "doctor main", code: exitOK, texts: []string{"No problems found. These settings permit a failover.", "3 servers"}},
		"a hint":                      {reports: []diagnostics.Report{reportOf(diagnostics.Hint)}, args: "doctor", code: exitOK, texts: []string{"1 hint. These settings permit a failover.", "It is advice (db2:3306)"}},
		"an error":                    {reports: []diagnostics.Report{reportOf(diagnostics.Error, diagnostics.Unknown)}, args: "doctor", code: exitUnhealthy, texts: []string{"1 error, 1 incomplete check. A failover may fail", "Why  Because of error.", "Do   Do error."}},
		"a warning":                   {reports: []diagnostics.Report{reportOf(diagnostics.Warning)}, args: "doctor --json", code: exitUnhealthy, texts: []string{`"severity": "warning"`}},
		"a paused cluster":            {reports: []diagnostics.Report{paused}, args: "doctor", code: exitUnhealthy, texts: []string{"1 warning. Remora will not fail over these paused clusters: main."}},
		"an incomplete check":         {reports: []diagnostics.Report{reportOf(diagnostics.Unknown, diagnostics.Hint)}, args: "doctor", code: exitUnchecked, texts: []string{"1 incomplete check, 1 hint. The incomplete checks can hide a problem."}},
		"two arguments":               {reports: []diagnostics.Report{well}, args: "doctor a b", code: exitError, texts: []string{"usage: remora doctor [CLUSTER]"}},
		"fix without terminal":        {reports: []diagnostics.Report{fixableReport()}, args: "doctor --fix", code: exitRefused, texts: []string{"SET PERSIST sync_binlog = 1", "add --yes"}},
		"fix is not confirmed":        {reports: []diagnostics.Report{fixableReport()}, args: "doctor --fix", interactive: true, in: "\n", code: exitRefused, texts: []string{"[y/N]", "nothing was changed"}},
		"fix is confirmed":            {reports: []diagnostics.Report{fixableReport(), repaired}, args: "doctor --fix", interactive: true, in: "y\n", code: exitOK, texts: []string{"✓ db2:3306: SET PERSIST sync_binlog = 1", "No problems found"}, repairs: 1},
		"fix with --yes":              {reports: []diagnostics.Report{fixableReport(), repaired}, args: "doctor --fix --yes --json", code: exitOK, texts: []string{`"results": [`}, repairs: 1},
		"fix of one cluster":          {reports: []diagnostics.Report{fixableReport(), repaired}, args: "doctor main --fix --yes", code: exitOK, texts: []string{"✓"}, repairs: 1},
		"fix with remaining problems": {reports: []diagnostics.Report{fixableReport(), reportOf(diagnostics.Error)}, args: "doctor --fix --yes", code: exitUnhealthy, texts: []string{"1 error"}, repairs: 1},
		"nothing to fix":              {reports: []diagnostics.Report{reportOf(diagnostics.Error)}, args: "doctor --fix --yes", code: exitUnhealthy, texts: []string{"There is nothing that Remora can fix automatically."}},
		"--yes without --fix":         {reports: []diagnostics.Report{fixableReport()}, args: "doctor --yes", code: exitUnhealthy, texts: []string{"remora doctor --fix"}},
	} {
		t.Run(name, func(t *testing.T) {
			n := leading()
			n.reports = c.reports
			o := cli{in: c.in, interactive: c.interactive, transport: wire{"r1": n.handler()}, env: map[string]string{"REMORA_NODES": "http://r1"}}.run(t, strings.Fields(c.args)...)
			o.want(t, c.code, c.texts...)
			if len(n.repairs) != c.repairs {
				t.Errorf("it was asked to repair %d times: %v", len(n.repairs), n.repairs)
			}
			for _, m := range n.repairs {
				if (m.Cluster == "main") != strings.Contains(c.args, "main") || m.By != "alice (without login)" ||
					len(m.Fixes) != 1 || !m.Fixes[0].Same(*fixableReport().Findings[0].Fix) {
					t.Errorf("it was asked to repair %+v", m)
				}
			}
			if strings.Contains(c.args, "--json") {
				var r diagnostics.Report
				if err := json.Unmarshal([]byte(o.out), &r); err != nil || r.Node != "r1" {
					t.Errorf("no report but %q: %v", o.out, err)
				}
			}
			if strings.Contains(o.out, "\x1b") {
				t.Error("colour without a terminal")
			}
		})
	}
}

// If the answer to --fix is lost, the command cannot know whether the settings have changed.
func TestTheAnswerToAFixIsLost(t *testing.T) {
	n := leading()
	n.reports = []diagnostics.Report{fixableReport()}
	w := wire{"r1": loseAnswers(1, n.handler())}
	o := cli{transport: w, env: map[string]string{"REMORA_NODES": "http://r1"}}.run(t, "doctor", "--fix", "--yes")
	o.want(t, exitUnknown, "some settings may have been changed")
	if len(n.repairs) != 1 {
		t.Errorf("asked %d times", len(n.repairs))
	}
}

// If several servers have the same problem, the report shows it once. Each statement is shown with
// the place to run it.
func TestAdviceIsShownOnce(t *testing.T) {
	r := diagnostics.Report{Node: "r1", Clusters: []string{"main"}, Servers: 3, Ready: true}
	for _, server := range []string{"db1:3306", "db2:3306", "db3:3306"} {
		r.Findings = append(r.Findings,
			diagnostics.Finding{Check: "privileges", Severity: diagnostics.Warning, Cluster: "main", Location: server,
				Message: "Remora's account is missing SELECT", Reason: "It could not save.",
				Advice: diagnostics.Advice{Place: diagnostics.OnPrimary, Target: "db1:3306",
					Statements: []string{"GRANT SELECT ON *.* TO 'remora'@'%'"}}},
			diagnostics.Finding{Check: "durability", Severity: diagnostics.Warning, Cluster: "main", Location: server,
				Message: "sync_binlog is 0", Reason: "It could lose.",
				Advice: diagnostics.Advice{Place: diagnostics.OnServer, Target: server,
					Statements: []string{"SET GLOBAL sync_binlog = 1"},
					Text:       "Also set this in the server's option file."},
				Fix: &diagnostics.Fix{Server: "db2:3306"}})
	}
	r.Findings = append(r.Findings, diagnostics.Finding{Check: "privileges", Severity: diagnostics.Hint, Cluster: "main",
		Location: "db3:3306", Message: "Remora's account is missing TRIGGER",
		Reason: "It could not look.", Advice: diagnostics.Advice{Place: diagnostics.OnServer, Target: "db3:3306", Precondition: "First look.", Statements: []string{"SET SESSION sql_log_bin = 0", "GRANT TRIGGER"}}})
	p := &page{}
	viewReport(p, r)
	want := `2 warnings, 1 hint. These settings permit a failover.
WARNING Remora's account is missing SELECT (all 3 servers) [privileges]
  Why  It could not save.
  Do   Run once on the primary db1:3306, never on a replica:
       GRANT SELECT ON *.* TO 'remora'@'%';
WARNING sync_binlog is 0 (all 3 servers) [durability]
  Why  It could lose.
  Do   Run ` + "`remora doctor --fix`" + `.
       Also set this in the server's option file.
HINT    Remora's account is missing TRIGGER (db3:3306) [privileges]
  Why  It could not look.
  Do   First look.
       On db3:3306, in one session:
       SET SESSION sql_log_bin = 0;
       GRANT TRIGGER;
`
	if got := p.b.String(); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
