package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// ReadUpstream reads read_only and the GTIDs of a server of the upstream. That needs no privilege,
// and works since MySQL 5.7. The session stays open for the next call.
func (s *Servers) ReadUpstream(ctx context.Context, addr topology.Addr) (readOnly bool, executed gtid.Set, err error) {
	c := s.upstream.take(addr)
	if c == nil {
		if c, err = s.dialUpstream(ctx, addr); err != nil {
			return false, executed, err
		}
	}
	query, parse := dialect.UpstreamQuery(c.Version)
	results, err := c.Query(ctx, query)
	if err != nil || len(results) != 2 {
		c.Abandon()
		return false, executed, errors.Join(err, sqltext.ErrMalformed)
	}
	s.upstream.put(addr, c)
	if row := results[1].First(); row["mode"] != "ON" {
		return false, executed, errors.New("its gtid_mode is not ON")
	}
	if len(results[1].First()["gtids"]) > 256<<10 {
		return false, executed, errors.New("its GTID set is larger than 256 KiB")
	}
	executed, err = parse(results[1].First()["gtids"])
	value := results[0].First()["ro"]
	return value != "0" && value != "OFF" && value != "", executed, err
}

// CloseUpstreamSessions closes the sessions of ReadUpstream, except those of some servers.
func (s *Servers) CloseUpstreamSessions(except ...topology.Addr) { s.upstream.close(except...) }

func (s *Servers) dialUpstream(ctx context.Context, addr topology.Addr) (*session.Session, error) {
	cfg, err := upstreamAt(s.cfg.Current(), addr)
	if err != nil {
		return nil, err
	}
	options, err := cfg.LoginOptions(addr)
	if err != nil {
		return nil, err
	}
	c, err := client.Connect(ctx, cfg.User, options)
	if err != nil {
		return nil, err
	}
	return &session.Session{Conn: c, Addr: addr, User: cfg.User, Opened: time.Now()}, nil
}

// upstreamAt returns the settings for a server of the upstream, if that may get the password.
func upstreamAt(c *session.Config, addr topology.Addr) (*session.Config, error) {
	switch {
	case c.Upstream == nil || c.Upstream.User == "":
		return nil, errors.New("no replication account is configured for the upstream")
	case !c.Upstream.IsListed(addr):
		return nil, fmt.Errorf("this node's configuration file does not list %s as an upstream; add it there, and run "+
			"`remora config reload`", addr)
	}
	return c.Upstream, nil
}

// upstreamChannels returns Remora's channel from the upstream, and those that a person has created.
func (a *actor) upstreamChannels(r *dialect.Reading) (list []dialect.Channel) {
	if r.Upstream != nil {
		list = append(list, *r.Upstream)
	}
	isUpstream := func(c dialect.Channel) bool { return slices.Contains(a.upstream.Addresses, c.Addr) }
	return append(list, xslices.Filter(r.Channels, isUpstream)...)
}

// leaveUpstream removes the channels from the upstream, which has all that is in their relay logs.
func (a *actor) leaveUpstream(ctx context.Context, _ model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	return a.removeUpstream(ctx, r)
}

func (a *actor) removeUpstream(ctx context.Context, r *dialect.Reading) error {
	channels := a.upstreamChannels(r)
	for _, c := range channels {
		if err := a.announceStop(&c); err != nil {
			return err
		}
		a.queue(a.session.Dialect.Stop(c.Channel), a.session.Dialect.ResetChannel(c.Channel))
	}
	if len(channels) == 0 {
		return nil
	}
	if err := a.do(ctx); err != nil {
		return err
	}
	a.noteResumed() // a missing channel needs no record: Remora creates it wherever one belongs
	return nil
}

// closeUpstream is removeUpstream for a server that has just become read-only. After a failure, its
// applier may wait for an acknowledgement that never comes. No client waits any more by then.
func (a *actor) closeUpstream(ctx context.Context, r *dialect.Reading) error {
	if semiSync := r.State.SemiSync; len(a.upstreamChannels(r)) > 0 && !a.planned && semiSync.SourceEnabled {
		if err := a.suspendAckWait(r); err != nil {
			return err
		}
	}
	return a.removeUpstream(ctx, r)
}

func (a *actor) stopUpstream(ctx context.Context, _ model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	for _, c := range a.upstreamChannels(r) {
		a.queue(a.session.Dialect.StopReceiver(c.Channel))
	}
	return a.do(ctx)
}

// setUpstream replaces the channels from the upstream by one that is not started. The server
// continues after the transactions that it has executed, and acknowledges none to the source.
func (a *actor) setUpstream(ctx context.Context, r *dialect.Reading, source topology.Addr, tls topology.ChannelTLS) error {
	d := a.session.Dialect
	if err := a.removeUpstream(ctx, r); err != nil {
		return err
	}
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	// On MariaDB, only a replica updates its position. A former primary has written more since.
	if !r.State.Writable() && !r.SlavePos.Contains(r.State.Executed.Heads()) {
		position, err := d.ReplicateFromExecuted(r)
		if err != nil {
			return a.failed("the server cannot follow the upstream: %w", err)
		}
		a.queue(position...)
	}
	if semiSync := r.State.SemiSync; semiSync.ReplicaEnabled {
		off, err := d.SetSemiSync(r, dialect.SemiSyncOptions{Source: semiSync.SourceEnabled})
		if err != nil {
			return err
		}
		a.queue(off)
	}
	p := dialect.SourceOptions{Channel: topology.UpstreamChannel, Source: source, HeartbeatPeriod: a.cfg.HeartbeatPeriod.D(),
		Retry: a.cfg.ConnectRetry.D(), TLS: &tls}
	p.RequestKey = !p.TLS.On
	if account, err := upstreamAt(a.cfg, source); err == nil && a.mayReceivePasswords() {
		p.User, p.Password = account.User, account.Password
	}
	return a.do(ctx, d.SetSource(p))
}

// becomeTop is what a standby does instead of making a server writable. The channel marks the top
// server. A later step chooses its source, and starts it.
func (a *actor) becomeTop(ctx context.Context, r *dialect.Reading, step model.Step) error {
	semiSync, err := a.semiSync(r, step.SemiSync)
	if err != nil {
		return err
	}
	if len(a.upstreamChannels(r)) > 0 {
		return a.do(ctx, semiSync)
	}
	if err := a.removeSources(ctx, r, a.queueIdleStop, a.session.Dialect.SetReadOnly(true)); err != nil {
		return err
	}
	if err := a.restoreSettings(ctx, semiSync); err != nil {
		return err
	}
	if err := a.setUpstream(ctx, r, a.upstream.StandbySource, a.cfg.ChannelTLS(topology.ChannelTLS{})); err != nil {
		return err
	}
	_, err = a.read(ctx)
	return err
}

// refuseWeakerChannel returns an error if a person's channel has a protection that Remora's lacks.
func (a *actor) refuseWeakerChannel(ctx context.Context, r *dialect.Reading, target topology.Addr) error {
	own := a.cfg.ChannelTLS(topology.ChannelTLS{})
	for _, c := range a.upstreamChannels(r) {
		if c.Channel == topology.UpstreamChannel {
			continue
		}
		if (c.TLS.On && !own.On) || (c.TLS.Verify && !own.Verify) {
			return a.failed("its present channel uses stricter TLS options than mysql.replication_tls")
		}
		if r.IsMariaDB() {
			continue
		}
		switch checks, err := a.checksOf(ctx, target); {
		case err != nil:
			return a.fail(sqltext.Plain(dialect.ReadApplierChecks), err)
		case checks != dialect.ApplierChecks{}:
			return a.failed("its present channel restricts the applier, which Remora cannot carry to another primary")
		}
	}
	return nil
}

func (a *actor) followUpstream(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if _, err := upstreamAt(a.cfg, step.Source); err != nil {
		return a.failed("%w", err)
	}
	if !a.mayReceivePasswords() {
		return a.failed("%w", errPasswordNeeded)
	}
	if err := a.refuseWeakerChannel(ctx, r, step.Target); err != nil {
		return err
	}
	tls, err := a.upstreamTLS(ctx, r, step.Source)
	if err != nil {
		return err
	}
	if err := a.setUpstream(ctx, r, step.Source, tls); err != nil {
		return err
	}
	if err := a.do(ctx, a.session.Dialect.Start(topology.UpstreamChannel)); err != nil {
		return err
	}
	for deadline := time.Now().Add(connectTimeout); ; async.Sleep(ctx, pollMost) {
		r, err := a.read(ctx)
		switch {
		case err != nil:
			return err
		case r.Upstream == nil:
			return a.failed("somebody has removed the channel from the upstream")
		case r.Upstream.IOErrno != 0:
			return a.failed("its IO thread has error %d: %s", r.Upstream.IOErrno, r.Upstream.IOError)
		case r.Upstream.IO == topology.ThreadConnecting:
			if time.Now().After(deadline) {
				return a.failed("its IO thread has not connected within %s", connectTimeout)
			}
		case r.Upstream.SourceLog != "" || time.Now().After(deadline):
			return nil
		}
	}
}

// IsRefusedLogin reports whether an error of ReadUpstream is an answer of the server.
func (*Servers) IsRefusedLogin(err error) bool { return client.ErrorNumber(err) != 0 }
