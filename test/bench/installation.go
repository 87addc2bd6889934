package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/lab"
)

// installation is a cluster behind proxies, with a few clients that measure its outages.
type installation struct {
	remora  applications.Remora // zero with another tool
	db      *lab.Topology
	proxies []*lab.Proxy
	load    *lab.Load
}

// install starts Remora on servers. The statements run on the primary before that.
func install(ctx context.Context, r *Run, l *lab.Lab, spec lab.Spec, statements ...string) (*installation, error) {
	opts := measured()
	opts.Topology = spec
	opts.Prepare = func(ctx context.Context, db *lab.Topology) error { return db.Primary().Exec(ctx, statements...) }
	s, err := r.start(ctx, l, opts)
	if err != nil {
		return nil, err
	}
	in := &installation{remora: applications.Remora{Fleet: s.f}, db: s.f.DB, proxies: s.f.Proxies}
	return in, in.startClients(ctx, l)
}

func (in *installation) startClients(ctx context.Context, l *lab.Lab) (err error) {
	in.load, err = l.Load(ctx, lab.LoadOptions{Writers: 8, Pace: 20 * time.Millisecond,
		Addrs: xslices.Map(in.proxies, func(p *lab.Proxy) string { return p.ClientAddr })})
	return err
}

// switchOver types the command, and returns the pause and the time of the command.
func (in *installation) switchOver(ctx context.Context, flags ...string) (pause, took time.Duration, err error) {
	began := time.Now()
	took, err = in.remora.Command(ctx, append([]string{"switchover", "main"}, flags...)...)
	if err != nil {
		return 0, took, err
	}
	_, err = in.load.AwaitWrites(ctx, time.Now())
	seen := in.load.Window(began, time.Now())
	if len(seen.Failures) > 0 {
		err = fmt.Errorf("clients got errors: %v", seen.Samples(3))
	}
	return seen.Outage.Duration(), took, err
}

// killPrimary returns the time from the kill until the next write.
func (in *installation) killPrimary(ctx context.Context) (time.Duration, error) {
	struck := time.Now()
	if err := in.db.Primary().Kill(); err != nil {
		return 0, err
	}
	back, err := in.load.First(ctx, time.Now())
	return back.Sub(struck), err
}
