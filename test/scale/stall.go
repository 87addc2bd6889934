package scale

import (
	"context"
	"errors"
	"time"

	"github.com/remora-ha/remora/test/lab"

	"github.com/remora-ha/remora/api"
)

const (
	// stallTime is how long all servers answer nothing.
	stallTime = 1300 * time.Millisecond
	// calmTime is how long the fleet must stay normal.
	calmTime = 10 * time.Second
)

// StallAll pauses all servers, as a failure of the network would. It measures the time until the
// sidecars are connected again and no cluster has a finding.
func StallAll(ctx context.Context, l *lab.Lab, opts Options) (r *Report, err error) {
	opts = opts.withDefaults(3000, 10_000)
	in, err := start(ctx, l, opts, false)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, in.close()) }()
	if err := pause(ctx, settling); err != nil {
		return nil, err
	}
	before, leader, err := in.settledStatus(ctx)
	if err != nil {
		return nil, err
	}
	first := in.db.Counts()
	in.db.Stall(stallTime)
	ended := time.Now()
	normal, logins := ended, first.Logins
	for time.Since(normal) < calmTime && time.Since(ended) < 2*time.Minute {
		if err := pause(ctx, time.Second); err != nil {
			return nil, err
		}
		asked, counts := time.Now(), in.db.Counts()
		disturbed := in.disturbed(ctx, leader)
		opts.say("%.1f s: %d logins, %d clusters with findings", asked.Sub(ended).Seconds(), counts.Logins-logins, disturbed)
		if disturbed > 0 || counts.Logins-logins > int64(opts.Servers/100) {
			normal = asked
		}
		logins = counts.Logins
	}
	after, _, err := in.settledStatus(ctx)
	if err != nil {
		return nil, err
	}
	const backToNormal, elections = "last sign of the pause after", "new raft terms"
	r = newReport(opts)
	r.add(backToNormal, normal.Sub(ended).Seconds(), "s")
	r.add(elections, float64(after.Term-before.Term), "")
	r.add("logins", float64(logins-first.Logins), "")
	r.add("raft entries", float64(after.Index-before.Index), "")
	r.Limits[backToNormal], r.Limits[elections] = 5, 0.5
	return r, nil
}

// disturbed counts the clusters with findings. If the leader does not answer, that is all of them.
func (in *install) disturbed(ctx context.Context, leader int) (n int) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	f, err := api.GetFleet.Send(ctx, in.clients[leader])
	if err != nil {
		return in.opts.Clusters
	}
	for _, c := range f.Clusters {
		n += min(1, c.Findings.Count)
	}
	return n
}
