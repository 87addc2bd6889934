package fleet_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
)

// holdsBackAFailover waits until the leader wants a failover and does not start it.
func holdsBackAFailover(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	eventually(t, ctx, "the suppressed failover", func() (bool, string) {
		c, err := state(ctx, f)
		return err == nil && strings.Contains(fmt.Sprint(c.Suppressed), "failover from"), fmt.Sprint(c.Message, err)
	})
}

// eventsUpTo waits for an event of a kind on the first node, and returns all events.
func eventsUpTo(t *testing.T, ctx context.Context, f *fleet.Fleet, kind event.Kind) (list []event.Event) {
	t.Helper()
	eventually(t, ctx, "the event "+string(kind), func() (bool, string) {
		reply, err := f.Client(0).Events(ctx, api.EventQuery{After: new(uint64), Limit: 1000})
		list = reply.Events
		for _, x := range list {
			if x.Kind == kind {
				return true, ""
			}
		}
		return false, fmt.Sprint(err)
	})
	return list
}

// https://github.com/patroni/patroni/issues/2919: the machine of the primary is reset during a
// pause, and the primary comes back as a replica. Here all sidecars are reset with it.
// https://github.com/patroni/patroni/issues/1776: one crash is announced twice.
func TestAPauseSurvivesAResetOfAllMachines(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Nodes: 3})
	primary := f.DB.Primary()
	clientsWrite(t, ctx, f)
	does(t, ctx, f, "pause", fleet.Cluster, "--reason", "new power supply")
	must(t, primary.Kill())
	holdsBackAFailover(t, ctx, f)
	eventsUpTo(t, ctx, f, "suppressed")
	eventsUpTo(t, ctx, f, event.FindingAppeared)
	for _, s := range f.Sidecars {
		must(t, s.Kill())
	}
	for _, s := range f.Sidecars {
		must(t, s.Start(ctx))
	}
	holdsBackAFailover(t, ctx, f)
	must(t, primary.Start(ctx))
	prints(t, ctx, f, "status -v", 2, "remora cluster set-writable main")
	does(t, ctx, f, "resume", fleet.Cluster)
	clientsWrite(t, ctx, f)
	if now, err := f.Primary(ctx); err != nil || now != primary {
		t.Errorf("the primary is %v, %v", now, err)
	}
	count := map[string]int{}
	for _, x := range eventsUpTo(t, ctx, f, "resumed") {
		t.Log(x.ID, x.Kind, x.Code, x.Message)
		count[strings.TrimSpace(fmt.Sprintf("%s %s", x.Kind, x.Code))]++
	}
	for _, what := range []string{"paused", "suppressed DeadMaster", "finding_appeared DeadMaster"} {
		if count[what] != 1 {
			t.Errorf("%d events %q", count[what], what)
		}
	}
}

// https://github.com/patroni/patroni/issues/2035: a healthy node refuses health checks with the
// method OPTIONS. That is the default method of `option httpchk` in HAProxy.
func TestHealthChecksAnswerTheMethodsOfLoadBalancers(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Unencrypted: true})
	for _, path := range []string{"/health/live", "/health/ready", "/health/leader"} {
		answers(t, ctx, f, 0, path, 200)
		for _, method := range []string{http.MethodHead, http.MethodOptions} {
			r, err := http.NewRequestWithContext(ctx, method, "http://"+f.APIs[0]+path, nil)
			must(t, err)
			res, err := http.DefaultClient.Do(r)
			must(t, err)
			must(t, res.Body.Close())
			if res.StatusCode != http.StatusOK {
				t.Errorf("%s %s: %s", method, path, res.Status)
			}
		}
	}
}

// https://github.com/prometheus/alertmanager/pull/1822: the URL of a webhook is a secret, and a
// failed request writes it to the log. https://github.com/pgEdge/ai-dba-workbench/issues/498: it
// also gets into stored errors, together with the answer of the receiver.
func TestAFailingWebhookKeepsItsURLSecret(t *testing.T) {
	const secret = "Zq8SecretOfTheURL"
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch strings.Split(r.URL.Path, "/")[1] {
		case "repeats":
			http.Error(w, "Cannot POST "+r.URL.Path, http.StatusNotFound)
		case "moved":
			http.Redirect(w, r, "https://other.invalid"+r.URL.Path, http.StatusMovedPermanently)
		case "misconfigured": // a reverse proxy with a variable that nobody replaced
			w.Header().Set("Location", "https://${HOST}"+r.URL.Path)
			w.WriteHeader(http.StatusMovedPermanently)
		default:
			panic(http.ErrAbortHandler)
		}
	}))
	defer receiver.Close()
	names, config := []string{"closes", "repeats", "moved", "misconfigured"}, "webhooks:\n"
	for _, name := range names {
		file := t.TempDir() + "/url"
		must(t, os.WriteFile(file, []byte(receiver.URL+"/"+name+"/"+secret), 0o600))
		config += fmt.Sprintf("  - {name: %s, url_from: {file: %q}}\n", name, file)
	}
	ctx, f := longReplay(t, fleet.Options{Unencrypted: true, Config: config})
	does(t, ctx, f, "pause", fleet.Cluster, "--reason", "an event for the receivers")
	texts := map[string]string{}
	for _, name := range names {
		out, code := remora(t, ctx, f, "", "events", "test", name).all()
		if code == 0 {
			t.Errorf("the test of %s succeeded: %s", name, out)
		}
		texts["the test of "+name] = out
	}
	eventually(t, ctx, "the status to report the webhooks", func() (bool, string) {
		texts["the status"], _ = remora(t, ctx, f, "", "status").all()
		return strings.Contains(texts["the status"], "misconfigured"), texts["the status"]
	})
	texts["the events"] = does(t, ctx, f, "events")
	_, metrics, err := get(ctx, f, 0, "/metrics")
	must(t, err)
	log, err := os.ReadFile(f.Sidecars[0].LogFile())
	must(t, err)
	texts["the metrics"], texts["the log"] = metrics, string(log)
	for where, text := range texts {
		for line := range strings.Lines(text) {
			if strings.Contains(line, secret) {
				t.Errorf("the secret is in %s: %s", where, line)
				break
			}
		}
	}
}

// https://github.com/patroni/patroni/issues/3274: the store of a paused cluster is wiped, and the
// cluster does not recover. Here the cluster was also taken over, and the file still says to
// observe it. Clients must write, and the status must not hide that Remora only observes again.
func TestTheLedgerIsWipedAfterATakeoverAndAPause(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Observe: true})
	prints(t, ctx, f, "cluster manage main", 0, "Remora manages cluster main")
	must(t, f.Converged(ctx))
	next := f.DB.Servers[1]
	prints(t, ctx, f, "switchover main --to "+next.Addr, 0)
	clientsWrite(t, ctx, f)
	does(t, ctx, f, "pause", fleet.Cluster, "--reason", "new disks")
	must(t, f.Sidecars[0].Stop(ctx))
	must(t, os.RemoveAll(f.DataDir(0)))
	must(t, f.Sidecars[0].Start(ctx))
	eventually(t, ctx, "the primary to be found again", func() (bool, string) {
		c, err := state(ctx, f)
		return err == nil && string(c.Primary) == next.Addr && c.Writes.Possible == model.WritesPossible,
			fmt.Sprint(c.Message, err)
	})
	clientsWrite(t, ctx, f)
	out, _ := remora(t, ctx, f, "", "status").all()
	t.Log(out)
	if !strings.Contains(strings.ToLower(out), "observe") {
		t.Error("the status does not say that the cluster is only observed")
	}
	prints(t, ctx, f, "cluster manage main", 0, "Remora manages cluster main")
	must(t, f.Converged(ctx))
	must(t, next.Kill())
	clientsWrite(t, ctx, f)
}
