package mysql

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// tlsFailed is the error of an IO thread that cannot load its files, or whose handshake fails.
const tlsFailed = 2026

// channelTLS returns the TLS options for a server that becomes a replica.
func (a *actor) channelTLS(ctx context.Context, r *dialect.Reading, step model.Step) (*topology.ChannelTLS, error) {
	t := a.cfg.ChannelTLS(step.TLS)
	if t.VerifiesByPassword && r.Release() < dialect.FirstVerifyingMariaDB {
		t.Verify = false
	}
	if t.On || !step.MayHaveUsedTLS {
		return &t, nil
	}
	var err error
	t.On, err = a.hasTLS(ctx, step.Source, a.cfg)
	return &t, err
}

// lacksTLS reports whether a step has to encrypt an existing channel.
func lacksTLS(c *dialect.Channel, step model.Step) bool { return step.TLS.On && !c.TLS.On }

// upstreamTLS returns the TLS options of a channel from another site. No server of this site may
// have had one, so it is encrypted whenever its source can do that.
func (a *actor) upstreamTLS(ctx context.Context, r *dialect.Reading, source topology.Addr) (topology.ChannelTLS, error) {
	var present topology.ChannelTLS
	if r.Upstream != nil {
		present = r.Upstream.TLS
	}
	t := a.cfg.ChannelTLS(present)
	if t.On {
		return t, nil
	}
	account, err := upstreamAt(a.cfg, source)
	if err == nil {
		t.On, err = a.hasTLS(ctx, source, account)
	}
	return t, err
}

// hasTLS reports whether a source can encrypt a connection.
func (a *actor) hasTLS(ctx context.Context, source topology.Addr, account *session.Config) (bool, error) {
	cfg := *account
	if cfg.TLS.Mode == "" || cfg.TLS.Mode == session.TLSOff {
		cfg.TLS = session.TLS{Mode: session.TLSPreferred}
	}
	s, err := session.Dial(ctx, source, &cfg)
	if err != nil {
		return false, a.fail(sqltext.Statement{}, fmt.Errorf("cannot find out whether %s has TLS: %w", source, err))
	}
	defer s.Close()
	return s.HasTLS(), nil
}

// retryWithoutCertificate is for a new channel that has got the certificate of another replica,
// whose files the server may not have. The connection stays encrypted. It returns failure in all
// other cases.
func (a *actor) retryWithoutCertificate(ctx context.Context, step model.Step, failure error) error {
	if step.TLS.Cert == "" || a.cfg.ReplicationTLSFiles != (session.ReplicationTLSFiles{}) {
		return failure
	}
	r, err := a.read(ctx)
	if err != nil {
		return failure
	}
	c := r.ChannelFrom(step.Source)
	if c == nil || c.IOErrno != tlsFailed {
		return failure
	}
	a.log.Warn("replicating without client certificate", "file", step.TLS.Cert, "error", c.IOError)
	d := a.session.Dialect
	if err := a.announceRestart(c); err != nil {
		return err
	}
	if err := a.queueStopOfBoth(ctx, r, *c); err != nil {
		return err
	}
	err = a.do(ctx, d.SetSource(dialect.SourceOptions{Channel: c.Channel, HeartbeatPeriod: a.cfg.HeartbeatPeriod.D(),
		Retry: a.cfg.ConnectRetry.D(), RemovesCertificate: true}), a.startThreads(c.Channel))
	if err != nil {
		return err
	}
	return a.receives(ctx, step)
}
