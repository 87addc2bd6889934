package world

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestAFailoverEndsAlthoughASidecarCannotStoreRoutes(t *testing.T) {
	for _, f := range []Fault{
		{Kind: UseInodes, Who: []string{"leader"}},
		{Kind: UseInodes, Who: nodeNames},
		{Kind: UseInodes, Who: []string{spareAgent}},
		{Kind: LockFiles, Who: []string{"leader"}},
		{Kind: HangDisk, Who: []string{spareAgent}},
	} {
		for _, semi := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s %s, semi-sync %t", f.Kind, f.Who, semi), func(t *testing.T) {
				inBubble(t, func(t *testing.T) { failOverWithBrokenDisk(t, f, semi) })
			})
		}
	}
}

func failOverWithBrokenDisk(t *testing.T, f Fault, semi bool) {
	w := New(Options{Seed: 1, SemiSync: semi})
	defer w.Close()
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	w.strike(Fault{Kind: Join, Who: []string{spareAgent}}, 0)()
	w.Wait(4 * time.Second)
	heal := w.strike(f, 1)
	w.Wait(6 * time.Second)
	if found := w.findings(); f.Kind != LockFiles && !strings.Contains(found, "SidecarDiskHung") {
		t.Errorf("the disk is not reported before the failover: %s", found)
	}
	old := w.servers[0]
	old.crash(false)
	hasEnded := w.await(20*time.Second, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.checks.now.Route.Writer != old.addr && w.checks.now.Intent == nil
	})
	if !hasEnded {
		t.Errorf("the failover does not end: %s", w.findings())
	}
	old.restart(false)
	w.Wait(10 * time.Second)
	found := w.findings()
	if strings.Contains(found, "not reporting") || strings.Contains(found, "may still send writes") {
		t.Errorf("after the failover: %s", found)
	}
	heal()
	w.Finish()
	for _, sentence := range w.failures {
		t.Error(sentence)
	}
}

// findings returns the codes and the messages of the leader's findings.
func (w *World) findings() string {
	var text strings.Builder
	for _, f := range w.nodeNamed("leader").running.sidecar.Status().Clusters[0].Findings {
		fmt.Fprintf(&text, "\n%s: %s", f.Code, f.Message)
	}
	return text.String()
}
