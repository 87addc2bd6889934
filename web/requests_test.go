package web_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// comparison has a page and the CLI send their requests to the same mock.
type comparison struct {
	*tab
	mock   *mock
	binary string
	sent   []string // by the page: "POST /v1/pause"
}

// Each button sends what the command in its dialog sends, and what the command of its advice sends.
func TestEachActionSendsTheRequestOfItsCommand(t *testing.T) {
	s := allHealthy()
	orders := healthy("orders", "db")
	orders.Servers[0].Reach, orders.Servers[3].IO = topology.Down, topology.ThreadNo
	orders.Paused = &model.Paused{By: "ana"}
	orders.Downtimes = []model.Downtime{{Server: "db3:3306", Until: ago(-time.Hour)}, {Server: "db5:3306"}}
	orders.Availability.Losses = []model.LossNotice{{Recovery: "orders-16", Message: "A possible loss."}}
	orders.Operations = model.Operations{
		{ID: "orders-op1", Cluster: "orders", State: model.OperationRunning, Order: model.Order{Kind: model.RollingRestart}},
		{ID: "orders-op2", Cluster: "orders", State: model.OperationPaused, Order: model.Order{Kind: model.RollingRestart}}}
	s.add(orders, "Healthy", nil)
	s.fleet.Clusters[0].Paused.Fleet = true
	m := serve(t, s)
	c := comparison{tab: open(t, m, "/ui/clusters/orders", desktop), mock: m}
	var err error
	c.binary, err = lab.ForTest(t, lab.Options{}).BuildTool(t.Context(), "github.com/remora-ha/remora/cmd/remora")
	lab.Must(t, err)

	for _, info := range advice.Kinds() {
		if strings.HasPrefix(info.Command, "remora ") && info.Kind != advice.OpenProxy { // that works without the API
			c.followAdvice(info.Kind)
		}
	}
	for _, x := range [][2]string{{"db4:3306", "Promote"}, {"db4:3306", "Move"}, {"db4:3306", "Drain"}, {"db2:3306", "Drain"},
		{"db5:3306", "Undrain"}, {"db4:3306", "Start downtime"}, {"db4:3306", "Stop replication"}, {"db1:3306", "Forget"}} {
		c.onServer(x[0], x[1])
		c.compare()
	}
	for _, path := range [][]string{{"Acknowledge…"}, {"Pause…"}, {"Resume…"}, {"Cancel…"}, {"Stores", "Write the route"},
		{"Clusters", "Resume all"}, {"catalog", "Pause failover"}} {
		for _, text := range path {
			c.click(text)
		}
		c.compare()
	}
	m.set(func(s *state) { s.fleet.Clusters[0].Paused = nil })
	c.click("Clusters")
	c.click("Pause all")
	c.compare()
	c.wantAllActions()
}

// followAdvice presses the button of a finding with this advice.
func (c *comparison) followAdvice(kind advice.Kind) {
	action := kind.On("db3:3306")
	action.Nodes = []string{"node3"}
	described := advice.Describe("orders", "", action)
	c.mock.set(func(s *state) {
		orders := s.clusters["orders"]
		orders.Findings = []model.Finding{{Code: model.Code(kind), Actions: described}}
		orders.Availability.Since = ago(time.Hour) // advice to fail over has to last
		s.clusters["orders"] = orders
	})
	c.until(fmt.Sprintf("document.querySelector('.findings .code')?.innerText === %q", "Code "+kind))
	if kind == advice.RunDoctor {
		c.within(".findings .do", "Open the doctor")
		return
	}
	c.until("document.querySelector('.findings .do > button')?.click(), document.querySelector('dialog[open]')")
	c.compare(strings.TrimSuffix(described[0].Command, " --dry-run")) // the dialog begins with the dry run
}

// compare confirms the open dialog, and runs its command and the others.
func (c *comparison) compare(commands ...string) {
	c.until("document.querySelector('dialog .main:enabled')")
	commands = append(commands, eval[string](c.tab, "document.querySelector('dialog .cmd code').textContent"))
	page := eval[string](c.tab, "location.pathname")
	c.until("(button => button && (button.click(), true))(document.querySelector('dialog .main:enabled'))")
	got := c.awaitRequest(nil)
	c.sent = append(c.sent, strings.Join(strings.Fields(got)[:2], " "))
	c.until("!document.querySelector('dialog .outcome')?.innerText.includes('Running…')")
	if eval[string](c.tab, "location.pathname") == page {
		c.click("Close")
	} else { // that of the recovery
		eval[bool](c.tab, "history.back() ?? true")
	}
	c.until("!document.querySelector('dialog')")
	for _, command := range slices.Compact(commands) {
		if want := c.run(command); got != want {
			c.t.Errorf("`%s` sends\n%s\nbut the page sends\n%s", command, want, got)
		}
	}
}

var asksFirst = regexp.MustCompile(`^remora (failover|switchover|server rejoin|site|doctor|cluster set-writable) `)

// run returns the request of a command. It does not let the command wait for the result.
func (c *comparison) run(command string) string {
	args := append(strings.Fields(command)[1:], "--node", c.mock.URL)
	if asksFirst.MatchString(command) {
		args = append(args, "--yes")
	}
	cli := exec.Command(c.binary, args...)
	var output strings.Builder
	cli.Env, cli.Stderr = []string{}, &output
	lab.Must(c.t, cli.Start())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cli.Wait()
	}()
	request := c.awaitRequest(ended)
	_ = cli.Process.Kill()
	<-ended
	if request == "" {
		c.t.Errorf("`%s` has sent nothing: %s", command, &output)
	}
	return request
}

// awaitRequest takes the next request from the mock. It returns "" if the sender ends without one.
func (c *comparison) awaitRequest(ended <-chan struct{}) string {
	for limit := time.After(time.Minute); c.mock.requests() == ""; {
		select {
		case <-time.After(5 * time.Millisecond):
		case <-limit:
			c.t.Fatalf("no request has arrived; the page shows:\n%s", c.text())
		case <-ended:
			if c.mock.requests() == "" {
				return ""
			}
		}
	}
	parts := strings.SplitN(c.mock.takeRequests(), " ", 3)
	var body map[string]any
	lab.Must(c.t, json.Unmarshal([]byte(parts[2]), &body))
	// Who asks is different, and the API reads a missing field as its zero value.
	maps.DeleteFunc(body, func(name string, value any) bool {
		isInPath := name == "kind" && strings.HasSuffix(parts[1], fmt.Sprint("/", value))
		return name == "id" || name == "by" || isInPath || slices.Contains([]string{"", "false", "[]"}, fmt.Sprint(value))
	})
	if period, err := time.ParseDuration(fmt.Sprint(body["for"])); err == nil {
		body["for"] = period
	}
	return fmt.Sprint(parts[0], " ", parts[1], " ", body)
}

// wantAllActions fails if the UI has an action whose request was not compared.
func (c *comparison) wantAllActions() {
	source, err := os.ReadFile("src/acting.tsx")
	lab.Must(c.t, err)
	actions := regexp.MustCompile(`(\w+): '((?:post|delete) /v1/.*)',`).FindAllStringSubmatch(string(source), -1)
	for _, action := range actions {
		route := regexp.MustCompile("(?i)^" + regexp.MustCompile(`\{\w+\}`).ReplaceAllString(action[2], "[^/]+") + "$")
		if !slices.ContainsFunc(c.sent, route.MatchString) {
			c.t.Errorf("no button was pressed for the action %s", action[1])
		}
	}
	if c.t.Logf("%d buttons for %d actions", len(c.sent), len(actions)); len(actions) == 0 {
		c.t.Error("found no actions")
	}
}
