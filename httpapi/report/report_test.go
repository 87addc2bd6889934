package report

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

func incident() *Incident {
	at := time.Date(2027, 1, 8, 3, 0, 0, 0, time.UTC)
	after := func(ms int) time.Time { return at.Add(time.Duration(ms) * time.Millisecond) }
	return &Incident{
		Recovery: model.Recovery{
			Intent: model.Intent{
				Guarantee: model.Guarantee{Holds: true}, ID: "main-16", Cluster: "main", Kind: model.KindFailover,
				From: "a:3306", To: "b:3306", Reason: "primary a:3306 is dead", At: at,
				Failure: model.Failure{Code: "DeadMaster", Evidence: []string{"n1: <script>alert(1)</script> | refused"},
					LastWritable: after(-300)},
			},
			Outcome: model.Succeeded, To: "b:3306", RoutedAt: after(500), EndedAt: after(900), WritesOpenedAt: after(600),
			Steps: []model.StepResult{{Step: model.Step{Kind: model.Promote, Target: "b:3306"}, Started: after(100),
				Took: topology.Duration(40 * time.Millisecond), Node: "n1"}},
			Hooks: []model.HookResult{{Hook: policy.OnFailure, Number: 1, Command: "page", Exit: 1, Output: "no\nnetwork",
				Error: "exit code 1", Started: after(950), Node: "n1"}},
		},
		Proxies: []string{"n1", "n2"},
		Events: []event.Event{
			{At: at.Add(-time.Hour), Cluster: "main", By: "bob", Message: "Too old."},
			{At: at.Add(-time.Minute), Cluster: "main", By: "ann (token ops)", Message: "Ended the downtime for a:3306."},
			{At: at, Cluster: "other", By: "eve", Message: "Another cluster."},
		},
	}
}

func TestAReportAnswersTheQuestionsOfAReview(t *testing.T) {
	for format, write := range map[string]func(*Report, *strings.Builder) error{
		"markdown": func(r *Report, b *strings.Builder) error { return r.Markdown(b) },
		"html":     func(r *Report, b *strings.Builder) error { return r.HTML(b) },
	} {
		t.Run(format, func(t *testing.T) {
			var b strings.Builder
			if err := write(New(incident()), &b); err != nil {
				t.Fatal(err)
			}
			got := b.String()
			for _, want := range []string{"Failover of main on 2027-01-08", "Remora promoted b:3306",
				"at most 900 ms (02:59:59.700 to 03:00:00.600 UTC) through the proxies on n1, n2",
				"no acknowledged transaction", "promote b:3306", "40 ms", "Ended the downtime for a:3306. By ann (token ops).",
				"exit code 1", "network"} {
				if !strings.Contains(got, want) {
					t.Errorf("the report lacks %q", want)
				}
			}
			for _, wrong := range []string{"<script>", "Too old", "Another cluster"} {
				if strings.Contains(got, wrong) {
					t.Errorf("the report contains %q", wrong)
				}
			}
			if t.Failed() {
				t.Log(got)
			}
		})
	}
}

// A carriage return ends a line of Markdown too, as in the progress bar of a hook.
func TestTheOutputOfAHookStaysInItsBlock(t *testing.T) {
	in := incident()
	in.Recovery.Hooks[0].Output = "50%\r![](http://evil.example/)\x1b[2J"
	in.Recovery.Intent.Reason = "\u009b2Jdead\u202e"
	var markdown, html strings.Builder
	if err := errors.Join(New(in).Markdown(&markdown), New(in).HTML(&html)); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(markdown.String(), "\n    50%\n    ![]") {
		t.Error("the output leaves its block")
	}
	for _, text := range []string{markdown.String(), html.String()} {
		if strings.ContainsAny(text, "\r\x1b\u009b\u202e") {
			t.Errorf("it would control the terminal: %q", text)
		}
	}
}

func TestAReportBeginsWithItsOwnIncident(t *testing.T) {
	in := incident()
	at := in.Recovery.Intent.At
	other := func(id string, after time.Duration) model.Recovery {
		r := incident().Recovery
		r.Intent.ID, r.Intent.At, r.Intent.LastWritable = id, at.Add(after), at.Add(after-time.Second)
		r.RoutedAt, r.WritesOpenedAt, r.EndedAt = at.Add(after), at.Add(after), at.Add(after+time.Second)
		return r
	}
	dead := func(after time.Duration, text string) event.Event {
		return event.Event{At: at.Add(after), Cluster: "main", Kind: event.FindingAppeared, Code: "DeadMaster",
			Server: "a:3306", Message: text}
	}
	in.History = []model.Recovery{other("main-1", -48*time.Hour), other("main-14", -time.Hour), other("main-15", -time.Minute),
		in.Recovery, other("main-17", time.Minute)}
	in.Events = []event.Event{
		dead(-61*time.Second, "earlier death"), {At: at.Add(-30 * time.Second), By: "ann", Message: "a fix"},
		dead(-time.Second, "this death"), {At: at.Add(10 * time.Second), Cluster: "main", Message: "a rejoin"},
		dead(58*time.Second, "later death"),
	}
	r := New(in)
	var timeline []string
	for _, e := range r.Timeline {
		timeline = append(timeline, e.Text)
	}
	if timeline[0] != "this death" || timeline[len(timeline)-1] != "a rejoin" {
		t.Errorf("the timeline: %q", timeline)
	}
	if len(r.Earlier) != 2 || !strings.HasPrefix(r.Earlier[0], "main-15") || !strings.HasPrefix(r.Earlier[1], "main-14") {
		t.Errorf("the earlier recoveries: %q", r.Earlier)
	}
	var b strings.Builder
	if err := r.Markdown(&b); err != nil || strings.Count(b.String(), "a fix") != 1 ||
		strings.Contains(b.String(), "earlier death") {
		t.Errorf("%v\n%s", err, b.String())
	}
}
