package offline

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
)

// adminTimeout limits one statement of an admin. A server gives up waiting for a lock before that.
const adminTimeout = 30 * time.Second

// RunAsAdmin runs the statements of the doctor with another account than Remora's. The servers get
// its password only if they may get Remora's. Nothing runs unless all of them accept the login.
func (d *Direct) RunAsAdmin(ctx context.Context, cluster, user, password string, steps []diagnostics.Advice) error {
	own := d.servers[d.specs.Clusters[cluster].Account]
	if own == nil {
		return fmt.Errorf("this host does not know the accounts of cluster %s; run the command on a voter", cluster)
	}
	login := *own
	login.User, login.Password = user, password
	sessions := map[string]*session.Session{}
	for _, step := range steps {
		if sessions[step.Target] != nil {
			continue
		}
		s, err := dialAdmin(ctx, topology.Addr(step.Target), &login)
		if err != nil {
			return fmt.Errorf("log in to %s as %s: %w\nnothing was changed; check --user and the password", step.Target, user, err)
		}
		defer s.Close()
		sessions[step.Target] = s
	}
	for _, step := range steps {
		if ctx.Err() != nil {
			return errors.New("interrupted; the earlier corrections stay")
		}
		if err := runWhole(ctx, sessions[step.Target], step.Statements); err != nil {
			return fmt.Errorf("on %s: %w\nthe earlier corrections stay; correct the cause, and run the command again", step.Target, err)
		}
	}
	return nil
}

func dialAdmin(ctx context.Context, a topology.Addr, login *session.Config) (*session.Session, error) {
	ctx, cancel := context.WithTimeout(ctx, directTimeout)
	defer cancel()
	s, err := session.Dial(ctx, a, login)
	if err != nil {
		return nil, err
	}
	if err := s.Exec(ctx, "SET SESSION lock_wait_timeout = 10"); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// runWhole cannot be interrupted. After an error it still restores super_read_only, if it has
// turned that off.
func runWhole(ctx context.Context, s *session.Session, statements []string) (err error) {
	isOpen := false
	for _, statement := range statements {
		setsReadOnly := strings.HasPrefix(statement, "SET GLOBAL super_read_only")
		if err != nil && (!isOpen || !setsReadOnly) {
			continue
		}
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), adminTimeout)
		if failure := s.Exec(bounded, statement); failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", statement, failure))
		} else if setsReadOnly {
			isOpen = !isOpen
		}
		cancel()
	}
	return err
}
