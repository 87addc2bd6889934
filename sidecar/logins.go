package sidecar

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

// logins contains the passwords of a node as of its start or its last reload. It is safe for
// concurrent use.
type logins struct {
	specs    func() *ledger.Specs
	current  atomic.Pointer[passwords]
	clusters sync.Map // a *session.Config for each cluster
}

// passwords are the passwords in one version of the file.
type passwords struct {
	proxyUser, proxy, agentToken string
	accounts                     map[string]*session.Config // by name; "": the default
	// digests identify the replication account of each name, and `all` identifies them together.
	digests       map[string]string
	all           string
	listsUpstream func(cluster, account string, a topology.Addr) bool
	// adapters contains a *session.Config for each adapterKey. Thousands of clusters share few of
	// them.
	adapters sync.Map
}

type adapterKey struct {
	account, upstream string
	cluster           string // only if it has an upstream
	policy.Detection
}

func readPasswords(cfg *config.Config) (p *passwords, err error) {
	p = &passwords{proxyUser: cfg.ProxySQL.User, accounts: map[string]*session.Config{}, digests: map[string]string{},
		listsUpstream: cfg.ListsUpstream}
	p.proxy, err = cfg.ProxySQL.Password.Read()
	if err != nil {
		return nil, fmt.Errorf("proxysql.password: %w", err)
	}
	p.agentToken, err = cfg.Agent.Token.Read()
	if err != nil {
		return nil, fmt.Errorf("agent.token: %w", err)
	}
	all := sha256.New()
	for _, name := range append(slices.Sorted(maps.Keys(cfg.MySQL.Accounts)), "") {
		a, err := cfg.Login(cfg.MySQL.For(name), policy.Detection{})
		if err != nil {
			return nil, err
		}
		p.accounts[name], p.digests[name] = a, digestOf(a.ReplicationUser, a.ReplicationPassword)
		_, _ = fmt.Fprintln(all, name, p.digests[name])
	}
	p.all = hex.EncodeToString(all.Sum(nil)[:digestSize])
	return p, nil
}

// reload reads the passwords of a file. After an error the old ones stay.
func (l *logins) reload(cfg *config.Config) error {
	p, err := readPasswords(cfg)
	if err == nil {
		l.current.Store(p)
	}
	return err
}

// digestSize is the size of a digest in bytes. It is enough to notice a change. But very many
// passwords have the same digest, so it does not reveal one.
const digestSize = 3

func digestOf(user, password string) string {
	key, err := pbkdf2.Key(sha256.New, password, []byte("remora replication account "+user), 10_000, 16)
	if user == "" || err != nil {
		return ""
	}
	return hex.EncodeToString(key[:digestSize])
}

// accountOf returns the name of a cluster's account, or "" if it uses the default.
func (p *passwords) accountOf(spec policy.Cluster) string {
	if p.accounts[spec.Account] == nil {
		return ""
	}
	return spec.Account
}

// adapter returns settings for the servers of a cluster that follow each change of its policy, its
// account and the passwords.
func (l *logins) adapter(cluster string) *session.Config {
	known, _ := l.clusters.LoadOrStore(cluster, &session.Config{Budget: &session.Budget{}, Results: &session.Results{},
		Latest: func() *session.Config { return l.current.Load().adapter(cluster, l.specs().Clusters[cluster]) }})
	return known.(*session.Config)
}

func (p *passwords) adapter(cluster string, spec policy.Cluster) *session.Config {
	key := adapterKey{account: p.accountOf(spec), upstream: spec.Upstream.Account, Detection: spec.Policy.Detection}
	if spec.Upstream.IsSet() {
		key.cluster = cluster
	}
	known, ok := p.adapters.Load(key)
	if !ok {
		own := *p.accounts[key.account]
		own.HeartbeatPeriod, own.ProbeTimeout = key.HeartbeatPeriod, key.Timeout
		if a := p.accounts[cmp.Or(key.upstream, key.account)]; a != nil {
			own.Upstream = new(*a)
			own.Upstream.User, own.Upstream.Password = a.ReplicationUser, a.ReplicationPassword
			own.Upstream.TrustedKeys = nil // they are accepted for members, and only a file can allow an upstream
			own.Upstream.Lists = func(a topology.Addr) bool { return p.listsUpstream(key.cluster, key.upstream, a) }
		}
		known, _ = p.adapters.LoadOrStore(key, own.Complete())
	}
	return known.(*session.Config)
}

// digests implements [leader.Ports.Passwords].
func (l *logins) digests(cluster string) (own, all string) {
	p := l.current.Load()
	return p.digests[p.accountOf(l.specs().Clusters[cluster])], p.all
}
