package web_test

import (
	"context"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// The page of a real fleet shows that the primary was killed, and then the record of the failover.
func TestAFailoverInTheBrowser(t *testing.T) {
	needs(t, "chromium", "chromium")
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	f, err := fleet.Start(ctx, lab.ForTest(t, lab.Options{Logf: t.Logf}), fleet.Options{Unencrypted: true})
	lab.Must(t, err)
	if err := f.Converged(ctx); err != nil {
		t.Fatal(err)
	}
	p := visit(t, "http://"+f.APIs[0]+"/ui/clusters/"+fleet.Cluster, desktop)
	p.sees("Clients of main can write", "Where writes go")
	// The page notes when its first line changes, because the failover may take less than a second.
	eval[bool](p, `(() => {
		window.answers = [];
		new MutationObserver(() => answers.push([Date.now(), document.querySelector('h1').innerText]))
			.observe(document.querySelector('main'), {subtree: true, childList: true, characterData: true});
		return true;
	})()`)
	primary, err := f.Primary(ctx)
	lab.Must(t, err)
	// A failover can end between two updates of the page. It waits for a proxy that does not answer.
	lab.Must(t, f.Proxies[0].Freeze())
	killed := time.Now()
	if err := primary.Kill(); err != nil {
		t.Fatal(err)
	}
	p.until("answers.some(([, text]) => text === 'Clients of main cannot write')")
	shown := eval[int64](p, "answers.find(([, text]) => text === 'Clients of main cannot write')[0]")
	t.Logf("the page showed the killed primary after %s", time.UnixMilli(shown).Sub(killed))
	lab.Must(t, f.Proxies[0].Thaw())
	p.sees("Clients of main can write", "Failover to ")
	p.click("Failover to ")
	p.sees("Writes stopped for", "Clients can write again", "DeadMaster")

	// The node still answers without a leader, so the page must not blame the network.
	p = visit(t, "http://"+f.APIs[0]+"/ui/", desktop)
	p.sees("Clients can write", "Failed over from", "See the record", "Lost: ", "Ready for a failover")
	cluster := visit(t, "http://"+f.APIs[0]+"/ui/clusters/"+fleet.Cluster, desktop)
	cluster.sees("Switch over")
	for _, s := range f.Sidecars[1:] {
		lab.Must(t, s.Kill())
	}
	p.sees("No failover is possible", "ProxySQL on node1", "Make sure that at least 2 of the 3 voters", "1 of 3")
	cluster.sees("Only a leader examines the cluster")
	cluster.until("[...document.querySelectorAll('#map .buttons button')].every((button) => button.disabled)")
}
