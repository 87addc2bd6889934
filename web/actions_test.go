package web_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func TestAPauseOfTheFleetEndsForAllClusters(t *testing.T) {
	s := allHealthy()
	c := s.clusters["analytics"]
	c.Paused.Fleet = true
	m := serve(t, s)
	p := open(t, m, "/ui/clusters/analytics", desktop)
	p.click("Resume all clusters")
	p.sees("remora resume --all")
	p.confirm("Ended the pause of all clusters")
	if done := m.requests(); !strings.HasPrefix(done, "POST /v1/resume ") {
		t.Errorf("the page sent %s", done)
	}
}

func TestAClusterWithTwoPausesShowsBoth(t *testing.T) {
	s := allHealthy()
	c := s.clusters["analytics"]
	c.State, c.Paused.Other = model.StateWriterDown, &model.Paused{By: "ann", Reason: "new switch", Fleet: true}
	s.clusters["analytics"] = c
	m := serve(t, s)
	p := open(t, m, "/ui/clusters/analytics", desktop)
	p.sees("Paused by ben", "All clusters are paused by ann")
	p.click("Resume failover")
	p.sees("analytics stays paused, because all clusters are paused.")
	if text := p.text(); strings.Contains(text, "can start immediately") {
		t.Errorf("the page announces a failover of a paused cluster:\n%s", text)
	}
	p = open(t, m, "/ui/clusters/analytics", desktop)
	p.click("Resume all clusters")
	p.sees("analytics stays paused, because it has its own pause.")
	open(t, m, "/ui/", desktop).sees("Resume all…")
}

func TestForceOverridesTheRefusalsThatPermitIt(t *testing.T) {
	s := partly()
	s.refusals = []model.Refusal{{Rule: "proxies",
		Message: "the proxy on node3 is at epoch 117, but the current epoch is 119",
		Remedy:  "run `remora status`", Overridable: true}}
	m := serve(t, s)
	p := open(t, m, "/ui/clusters/orders", desktop)
	p.click("Switch over")
	p.sees("this switchover is not possible",
		"The proxy on node3 is at epoch 117, but the current epoch is 119. You: Run remora status.")
	p.click("Force: switch over despite this refusal")
	p.sees("Dry run: this switchover is possible, but only by force", "remora switchover orders --to db3:3306 --force")
	p.click("Force: promote db3:3306 in orders")
	p.sees("Writes stopped for at most 900 ms.")
	if done := m.requests(); !strings.Contains(done, `"force":true`) {
		t.Errorf("the page sent %s", done)
	}
}

func TestARejoinDoesNotChooseWhatHappensToTransactions(t *testing.T) {
	for _, code := range []model.Code{"OldPrimaryDiverged", "ErrantGTIDStructureWarning"} {
		s := partly()
		c := s.clusters["orders"]
		c.Servers[0].Reach = "up"
		c.Findings = []model.Finding{{Code: code, Server: "db1:3306", Priority: 3,
			Message: "db1:3306 has 3 transactions that primary db2:3306 does not have: 0-1-105"}}
		s.clusters["orders"] = c
		p := open(t, serve(t, s), "/ui/clusters/orders", desktop)
		p.onServer("db1:3306", "Rejoin")
		p.sees("Choose what happens to these transactions.")
		if !eval[bool](p, "document.querySelector('dialog .main').disabled && !document.querySelector('dialog :checked')") {
			t.Errorf("%s: the dialog has chosen for the user", code)
		}
		p.click("Revert them")
		p.sees("Dry run: this is possible", "remora server rejoin orders db1:3306 --discard")
	}
}

func TestWhatIsMissingIsNamed(t *testing.T) {
	s := allHealthy()
	s.kv, s.events = nil, nil
	m := serve(t, s)
	open(t, m, "/ui/stores", desktop).sees("No KV store is configured.")
	open(t, m, "/ui/", desktop).sees("The events could not be loaded.")
	p := open(t, m, "/ui/clusters/nothing", desktop)
	p.sees("This cluster does not exist")
	if text := p.text(); strings.Contains(text, "Who acts") {
		t.Errorf("nobody can act for an unknown cluster:\n%s", text)
	}
}

func TestADialogStaysOpenIfItFollowsAnotherOneAtOnce(t *testing.T) {
	p := open(t, serve(t, partly()), "/ui/clusters/orders", desktop)
	p.click("Switch over")
	p.until("document.querySelector('dialog[open]')")
	eval[bool](p, `(async () => {
		const button = text => [...document.querySelectorAll('button')].find(b => b.innerText.startsWith(text));
		const closed = new Promise(done => document.querySelector('dialog').addEventListener('close', done));
		button('Cancel').click();
		while (document.querySelector('dialog')) await Promise.resolve();
		button('Pause').click();
		await closed;
		return true;
	})()`)
	p.sees("remora pause orders")
}

func TestAnOperationShowsItsProgressAndCanBePaused(t *testing.T) {
	s := partly()
	orders := s.clusters["orders"]
	orders.Operations = model.Operations{{ID: "orders-op3", Cluster: "orders",
		State: model.OperationRunning, Order: model.Order{Kind: model.AddServer, Server: "db4:3306"},
		Tasks:    []model.Task{{Server: "db4:3306", Phase: model.PhaseCopying}},
		Progress: model.Progress{Activity: "clone db4:3306 from db2:3306", Copied: 3e9, Total: 12e9, Remaining: 240e9}}}
	s.clusters["orders"] = orders
	m := serve(t, s)
	p := open(t, m, "/ui/clusters/orders", desktop)
	p.sees("Addition of db4:3306")
	p.sees("3.0 GB of 12.0 GB, about 4")
	p.click("Pause…")
	p.confirm("Operation orders-op3 is")
	if done := m.requests(); !strings.HasPrefix(done, "POST /v1/clusters/orders/operations/orders-op3/control ") {
		t.Errorf("the page sent %s", done)
	}
}
