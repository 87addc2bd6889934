package sidecar

import (
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/test/fake"
)

var update = flag.Bool("update", false, "rewrite the table of metrics")

// metricsTable returns the lines of the table in docs/reference/metrics.md.
func metricsTable(s *Sidecar) string {
	var lines []string
	add := func(name, help string, labels []string) {
		list := ""
		if len(labels) > 0 {
			list = "`" + strings.Join(labels, "`, `") + "`"
		}
		lines = append(lines, fmt.Sprintf("| `%s` | %s | %s |\n", name, list, help))
	}
	for _, c := range s.collectors() {
		for _, m := range c.Metrics {
			add(m.Name, m.Help, m.Labels)
		}
	}
	described := regexp.MustCompile(`fqName: "(\w+)", help: (".*"), constLabels: \{\}, variableLabels: \{([^}]+)\}`)
	counters := make(chan *prometheus.Desc, 100)
	for _, c := range s.counters.Collectors() {
		c.Describe(counters)
	}
	close(counters)
	for d := range counters {
		m := described.FindStringSubmatch(d.String())
		var help string
		_, _ = fmt.Sscanf(m[2], "%q", &help)
		add(m[1], help, strings.Split(m[3], ","))
	}
	slices.Sort(lines)
	return "| metric | labels | meaning |\n|---|---|---|\n" + strings.Join(lines, "")
}

func TestEveryMetricIsDocumented(t *testing.T) {
	const file = "../docs/reference/metrics.md"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	text, want := string(page), metricsTable(newFollower().Sidecar)
	if strings.HasSuffix(text, want) {
		return
	}
	if !*update {
		t.Fatalf("%s is out of date: run make generate", file)
	}
	text, _, _ = strings.Cut(text, "| metric |")
	if err := os.WriteFile(file, []byte(text+want), 0o600); err != nil {
		t.Fatal(err)
	}
}

// A leader sends all metrics, and their names follow the rules of Prometheus.
func TestPromtoolAcceptsTheMetrics(t *testing.T) {
	f := newFollower()
	f.raft.LeaderIs("n1")
	f.routed(t)
	f.begin(t, model.KindSwitchover)
	before := f.raft.State()
	f.raft.MustApply(t, ledger.Command{Conclude: &ledger.Conclude{Cluster: "main", IntentID: "i1",
		Outcome: model.RolledBack}})
	f.counters.Note(before, f.raft.State(), []string{"main"})
	webhooks, err := events.NewWebhooks([]events.Webhook{{Name: "pager", URL: "http://pager.example.com"}}, f.Log)
	if err != nil {
		t.Fatal(err)
	}
	f.Webhooks = webhooks
	f.SetTerm(f.newTerm(1))
	if _, err := (prometheus.Gatherers{f.gatherer()}).Gather(); err != nil { // it finds duplicate series
		t.Error(err)
	}
	answer := httptest.NewRecorder()
	f.metricsHandler(slog.New(slog.DiscardHandler)).ServeHTTP(answer,
		httptest.NewRequest(http.MethodGet, "/metrics", nil))
	text := answer.Body.String()
	for _, want := range []string{
		`remora_cluster_writes{cluster="main",possible="yes"} 0`,
		`remora_cluster_last_recovery_timestamp_seconds{cluster="main",kind="switchover"} `,
		`remora_recoveries_total{kind="switchover",outcome="rolled_back"} 1`,
		`remora_server_up{address="` + string(fake.A) + `",cluster="main"} 0`,
		`remora_lease_remaining_seconds 0`,
		`remora_cluster_observed{cluster="main"} 0`,
		`remora_webhook_events_sent_total{webhook="pager"} 0`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is missing in\n%s", want, text)
		}
	}
	if problems, err := promlint.New(strings.NewReader(text)).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("the linter of Prometheus reports %v, %v", problems, err)
	}
}
