package mysql

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// passwordVerdicts has true for each checksum of an account and a password that it refuses. A
// salted hash takes milliseconds, so each test begins with the verdicts of the one before.
type passwordVerdicts map[[sha256.Size]byte]bool

// wrongPasswords returns the users whose password in the proxy no account of a server accepts. It
// compares hashes, because a refused login could lock the account. The result is nil only if they
// cannot be read.
func (s *Servers) wrongPasswords(ctx context.Context, a *actor, passwords map[string]string) []topology.WrongPassword {
	if len(passwords) == 0 {
		return []topology.WrongPassword{}
	}
	names := strings.Join(xslices.Map(slices.Collect(maps.Keys(passwords)), sqltext.Quote), ", ")
	rows, err := a.session.QueryOne(ctx, fmt.Sprintf(a.session.Dialect.Texts().Credentials, names))
	if err != nil {
		return nil
	}
	stored, _ := s.passwordVerdicts.Load(a.addr)
	before, _ := stored.(passwordVerdicts)
	verdicts, mayLogIn := passwordVerdicts{}, map[string]bool{}
	for _, row := range rows {
		user := strings.Clone(row["name"])
		hash, _ := hex.DecodeString(row["hash"]) // the server has encoded it
		account := accounts.Credential{Plugin: row["plugin"], Hash: string(hash)}
		password, isInProxy := passwords[user] // the query may ignore the case
		key := sha256.Sum256(fmt.Appendf(nil, "%q %q", account, password))
		refuses, isKnown := before[key]
		if !isKnown && isInProxy && ctx.Err() == nil {
			refuses, isKnown = account.Refuses(password), true
		}
		if isKnown {
			verdicts[key] = refuses
		}
		mayLogIn[user] = mayLogIn[user] || !refuses
	}
	s.passwordVerdicts.Store(a.addr, verdicts)
	maps.DeleteFunc(mayLogIn, func(_ string, may bool) bool { return may })
	if len(mayLogIn) == 0 {
		return []topology.WrongPassword{}
	}
	connected, err := a.sessionUsers(ctx)
	if err != nil { // a user without sessions would count as obsolete
		return nil
	}
	return xslices.Map(slices.Sorted(maps.Keys(mayLogIn)), func(user string) topology.WrongPassword {
		return topology.WrongPassword{Server: a.addr, User: user, HasSessions: slices.Contains(connected, user)}
	})
}

// proxyPasswords returns nil if they cannot be read. A slow proxy leaves most of the time to the
// server.
func (s *Servers) proxyPasswords(ctx context.Context) map[string]string {
	if s.ProxyPasswords == nil {
		return nil
	}
	const share = 4
	ctx, cancel := context.WithTimeout(ctx, session.TimeLeft(ctx)/share)
	defer cancel()
	read := make(chan map[string]string, 1)
	go func() { // a query that has begun is not interrupted
		passwords, _ := s.ProxyPasswords(ctx) // the state of the proxy has the error
		read <- passwords
	}()
	select {
	case passwords := <-read:
		return passwords
	case <-ctx.Done():
		return nil
	}
}
