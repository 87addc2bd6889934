package mysql

import (
	"context"
	"slices"
	"sync"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// settings contains statements that restore temporary changes on servers. A relay log may take
// several acts to apply, and the changes last until then.
type settings struct {
	mu   sync.Mutex
	left map[topology.Addr][]sqltext.Statement
}

func (s *settings) add(a topology.Addr, statements []sqltext.Statement) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.left == nil {
		s.left = map[topology.Addr][]sqltext.Statement{}
	}
	s.left[a] = append(slices.Clip(s.left[a]), statements...)
}

func (s *settings) take(a topology.Addr) []sqltext.Statement {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.left[a]
	delete(s.left, a)
	return list
}

// restoreLater stores statements that restore settings. It also logs them, in case this process
// ends before it can execute them.
func (a *actor) restoreLater(statements ...sqltext.Statement) {
	for _, st := range statements {
		a.log.Info("setting changed temporarily", "restore", st.Redacted)
	}
	a.settings.add(a.addr, statements)
}

// restoreSettings restores the settings that acts have changed on this server. Some of them can
// only be changed while replication is stopped. If there were any, it sends the statements in
// `again`, whose effect they may have undone.
func (a *actor) restoreSettings(ctx context.Context, again ...sqltext.Statement) error {
	list := a.settings.take(a.addr)
	if len(list) == 0 {
		return nil
	}
	for n, st := range list {
		if err := a.do(ctx, st); err != nil {
			a.settings.add(a.addr, list[n:])
			return err
		}
	}
	return a.do(ctx, again...)
}
