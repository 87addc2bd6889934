package fleet_test

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// longReplay starts a fleet for an incident that only the long tests run: one sidecar and two
// servers where the options do not say otherwise.
func longReplay(t *testing.T, opts fleet.Options) (context.Context, *fleet.Fleet) {
	t.Helper()
	suite.Long(t, "it replays an incident on its own fleet, with the default timeouts")
	t.Parallel()
	if opts.Nodes == 0 {
		opts.Nodes = 1
	}
	if opts.Topology.Servers == 0 {
		opts.Topology.Servers = 2
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	f, err := fleet.Start(ctx, newLab(t, lab.Options{}), opts)
	must(t, err)
	return ctx, f
}

// clientsWrite waits until an application can write through the first proxy.
func clientsWrite(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	db, err := sql.Open("mysql", f.Proxies[0].DSN(lab.AppUser, "lab"))
	must(t, err)
	defer db.Close()
	eventually(t, ctx, "a write of an application", func() (bool, string) {
		bounded, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		_, err := db.ExecContext(bounded, "CREATE TABLE IF NOT EXISTS lab.incident (id INT AUTO_INCREMENT PRIMARY KEY)")
		if err == nil {
			_, err = db.ExecContext(bounded, "INSERT INTO lab.incident VALUES ()")
		}
		return err == nil, fmt.Sprint(err)
	})
}

// keptEverywhere ends a load, and checks that every server has its acknowledged writes.
func keptEverywhere(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load) {
	t.Helper()
	load.Stop()
	must(t, f.Converged(ctx))
	must(t, f.CaughtUp(ctx))
	for _, s := range f.DB.Servers {
		v, err := load.Verify(ctx, s.DB())
		must(t, err)
		t.Logf("%s: %v", s.Name, v)
		if len(v.Lost) > 0 {
			t.Errorf("%s lacks acknowledged writes", s.Name)
		}
	}
}

// takesOver waits until another server is the primary and accepts writes.
func takesOver(t *testing.T, ctx context.Context, f *fleet.Fleet, dead *lab.Server) *lab.Server {
	t.Helper()
	var now *lab.Server
	eventually(t, ctx, "another primary", func() (bool, string) {
		c, err := state(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		now = f.DB.ByAddr(string(c.Primary))
		return c.Mode == "open" && now != nil && now != dead, c.Message
	})
	return now
}

// prints waits until a command prints all of the words and has the given exit code.
func prints(t *testing.T, ctx context.Context, f *fleet.Fleet, command string, want int, words ...string) {
	t.Helper()
	last := ""
	eventually(t, ctx, fmt.Sprintf("`remora %s` to say %q", command, words), func() (bool, string) {
		out, code := remora(t, ctx, f, "", strings.Fields(command)...).all()
		last = out
		return code == want && !slices.ContainsFunc(words, func(w string) bool { return !mentions(out, w) }),
			fmt.Sprintf("exit code %d: %s", code, out)
	})
	t.Logf("remora %s\n%s", command, last)
}

// does runs a command that must succeed.
func does(t *testing.T, ctx context.Context, f *fleet.Fleet, args ...string) string {
	t.Helper()
	out, code := remora(t, ctx, f, "", args...).all()
	if code != 0 {
		t.Fatalf("remora %v: exit code %d: %s", args, code, out)
	}
	return out
}
