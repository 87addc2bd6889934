package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/remora-ha/remora/internal/dial"
)

// session is one session with the ensemble. It replaces the library's choice of a server, which
// looks the names up only once, and fails if one of them has no address.
type session struct {
	publisher *Publisher
	conn      *zk.Conn
	logIn     func() error // runs once

	mu     sync.Mutex
	socket net.Conn
	tried  int // servers since the last connection
}

type silent struct{}

func (silent) Printf(string, ...any) {}

// Init implements [zk.HostProvider].
func (*session) Init([]string) error { return nil }

// Len implements [zk.HostProvider].
func (s *session) Len() int { return len(s.publisher.cfg.Addresses) }

// Next implements [zk.HostProvider]. A new session continues with the next server.
func (s *session) Next() (server string, hasTriedAll bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	hasTriedAll = s.tried > 0 && s.tried%s.Len() == 0
	s.tried++
	return s.publisher.cfg.Addresses[int(s.publisher.attempts.Add(1)-1)%s.Len()], hasTriedAll
}

// Connected implements [zk.HostProvider].
func (s *session) Connected() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tried = 0
}

func (s *session) dial(_, address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	socket, err := dial.Follow(ctx, &net.Dialer{}, address)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.socket != nil && s.tried > 1 { // the previous server has accepted the connection, but no session
		dial.Avoid(s.socket)
	}
	s.socket = socket
	return &checkedConn{Conn: socket}, nil
}

// abandon ends a session whose server has failed. The library would wait for a minute if a frozen
// server accepts the connection, and forever for servers that have lost their data.
func (s *session) abandon() {
	s.mu.Lock()
	socket := s.socket
	s.mu.Unlock()
	dial.Avoid(socket)
	go func() {
		s.conn.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.socket != nil {
			_ = s.socket.Close()
		}
	}()
}

// currentSession returns the session, or begins one. It does not wait for a server.
func (p *Publisher) currentSession() (*session, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isClosed {
		return nil, zk.ErrClosing
	} else if p.session != nil {
		return p.session, nil
	}
	s := &session{publisher: p}
	var err error
	s.conn, _, err = zk.Connect(p.cfg.Addresses, sessionTimeout, zk.WithLogger(silent{}), zk.WithDialer(s.dial),
		zk.WithHostProvider(s))
	if err != nil {
		return nil, err
	}
	s.logIn = sync.OnceValue(func() error {
		if p.cfg.User == "" {
			return nil
		}
		return s.conn.AddAuth("digest", []byte(p.cfg.User+":"+p.cfg.Password))
	})
	p.session = s
	return s, nil
}

// drop makes the next call begin a new session.
func (p *Publisher) drop(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.session == s {
		p.session = nil
		s.abandon()
	}
}

// isAnswer reports whether a working server has returned an error.
func isAnswer(err error) bool {
	return isConflict(err) || errors.Is(err, zk.ErrNoAuth)
}

func isConflict(err error) bool {
	return errors.Is(err, zk.ErrBadVersion) || errors.Is(err, zk.ErrNodeExists) || errors.Is(err, zk.ErrNoNode)
}

// call runs requests, and repeats them with the next server if one fails. A write that is repeated
// or arrives late is harmless: it checks the version of the document.
func call[T any](ctx context.Context, p *Publisher, do func(*zk.Conn) (T, error)) (result T, err error) {
	for range p.cfg.Addresses {
		s, closed := p.currentSession()
		if closed != nil {
			return result, closed
		}
		result, err = attempt(ctx, s, do)
		if err == nil || isAnswer(err) || ctx.Err() != nil {
			break
		}
		p.drop(s)
		if errors.Is(err, zk.ErrNoServer) { // the library has tried all
			break
		}
	}
	return result, err
}

// attempt limits requests by ctx and the timeout, because the library has no time limits.
func attempt[T any](ctx context.Context, s *session, do func(*zk.Conn) (T, error)) (none T, _ error) {
	ctx, cancel := context.WithTimeout(ctx, s.publisher.cfg.Timeout)
	defer cancel()
	var result T
	done := make(chan error, 1)
	go func() {
		err := s.logIn()
		if err == nil {
			result, err = do(s.conn)
		}
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, fmt.Errorf("no response: %w", ctx.Err())
	}
}
