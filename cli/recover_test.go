package cli

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
)

func TestWaitIsATimeLimit(t *testing.T) {
	open := switchedOver()
	open.Outcome = model.InProgress
	running := leading()
	running.history = [][]model.Recovery{{open}}
	headless := &fakeNode{name: "r1"}
	for name, c := range map[string]struct {
		net  wire
		code int
		text string
	}{
		"nobody listens":       {wire{}, exitError, "start a sidecar at one of these addresses"},
		"no leader":            {wire{"r1:3030": headless.handler()}, exitUnknown, "no leader: r1 cannot forward the request"},
		"it says why it waits": {wire{"r1:3030": headless.handler()}, exitUnknown, "no leader has confirmed the request yet"},
		"all answers lost":     {wire{"r1:3030": loseAnswers(1000, leading().handler())}, exitUnknown, "check `remora recovery list` before you try again"},
		"it never ends":        {wire{"r1:3030": running.handler()}, exitUnknown, "check with `remora recovery show main-42`"},
		"unknown recovery":     {wire{"r1:3030": leading().handler()}, exitUnknown, "not found"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				cli{transport: c.net}.run(t, "switchover", "main", "--wait", "30s", "--node", "r1", "--node", "r2").want(t, c.code,
					c.text)
				if took := time.Since(began); took < 30*time.Second || took > 31*time.Second {
					t.Errorf("it took %s, want 30s", took)
				}
			})
		})
	}
}

func TestAForcedFailoverNeedsConfirmation(t *testing.T) {
	for _, c := range []struct {
		typed string
		code  int
		text  string
		times int
	}{
		{"main\n", exitOK, "writes impossible for at most 850 ms", 2},
		{"yes\n", exitRefused, "not confirmed, so nothing was changed", 1},
		{"", exitRefused, "not confirmed, so nothing was changed", 1},
	} {
		t.Run(c.typed, func(t *testing.T) {
			node := leading()
			node.reply = forced()
			done := failedOver()
			done.Intent.Request = "S1"
			node.history = [][]model.Recovery{{done}}
			env := map[string]string{"REMORA_NODES": node.serve(t)}
			o := cli{in: c.typed, interactive: true, env: env}.run(t, "failover", "main")
			o.want(t, c.code, c.text, "Expected loss", "12 transactions", "type the name of the cluster (main)")
			if len(node.asked) != c.times {
				t.Errorf("the node was asked %d times, want %d", len(node.asked), c.times)
			}
			if last := node.asked[len(node.asked)-1]; !last.DryRun && !slices.Equal(last.Confirmed, []string{"anti_flap"}) {
				t.Errorf("the confirmed rules are %v", last.Confirmed)
			}
		})
	}
}

func TestACommandWaitsForTheEndOfAnElection(t *testing.T) {
	for _, tt := range []struct {
		election time.Duration
		code     int
	}{{time.Second, exitOK}, {time.Minute, exitError}} {
		for _, args := range []string{"pause main --reason test", "replica stop b:3306"} {
			synctest.Test(t, func(t *testing.T) {
				leader, headless, began := leading(), leading(), time.Now()
				headless.leads, headless.leader, headless.status.Leader = false, "", ""
				node := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					n := leader
					if time.Since(began) < tt.election {
						n = headless
					}
					n.handler().ServeHTTP(w, r)
				})
				cli{transport: wire{"r1:3030": node}}.run(t, strings.Fields(args+" --node r1")...).want(t, tt.code)
			})
		}
	}
}
