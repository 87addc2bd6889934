// Package zookeeper publishes the routes of clusters to one ZooKeeper ensemble, and reverts changes
// by others. Package kv defines the keys and the rules.
//
// One transaction writes all znodes of a cluster, and checks the version of the document. The epoch
// is only in the document, because znodes have no flags.
package zookeeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/kv"
)

const (
	// DefaultTimeout is the default of Config.Timeout.
	DefaultTimeout = 2 * time.Second
	// watchEvery is the shortest time between two checks for changes by others, and watchSpacing the
	// additional time for each cluster.
	watchEvery, watchSpacing = time.Second, 20 * time.Millisecond
	sessionTimeout           = 10 * time.Second
)

// Config specifies how to connect to an ensemble.
type Config struct {
	Name      string
	Addresses []string // host:port
	Prefix    string   // the znode that contains all clusters; empty: kv.DefaultPrefix
	// User and Password are for the scheme digest. With them, only this user can change the znodes
	// that Remora creates. Everybody can read them.
	User, Password string
	Timeout        time.Duration // limits one call to one server
}

// Validate returns an error if the configuration is invalid.
func (c Config) Validate() error {
	if len(c.Addresses) == 0 {
		return errors.New("set at least one address (host:port)")
	}
	for _, a := range c.Addresses {
		if _, _, err := net.SplitHostPort(a); err != nil {
			return fmt.Errorf("invalid address %q: expected host:port", a)
		}
	}
	if root := c.root(); root == "/" || path.Clean(root) != root {
		return fmt.Errorf("invalid prefix %q: expected names separated by single slashes", c.Prefix)
	}
	return nil
}

func (c Config) root() string { return "/" + strings.Trim(cmp.Or(c.Prefix, kv.DefaultPrefix), "/") }

// Publisher writes to one ensemble. It is safe for concurrent use.
type Publisher struct {
	cfg    Config
	writer *kv.Writer

	attempts atomic.Uint32 // to connect; it selects the next server

	mu       sync.Mutex
	session  *session // nil: none
	isClosed bool
}

// New returns a Publisher for a valid configuration. It connects at the first use.
func New(cfg Config) *Publisher {
	cfg.Timeout = cmp.Or(cfg.Timeout, DefaultTimeout)
	p := &Publisher{cfg: cfg}
	p.writer = kv.NewWriter(store{p}, cfg.root(), nil)
	return p
}

// Close ends the session.
func (p *Publisher) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isClosed = true
	if p.session != nil {
		p.session.abandon()
		p.session = nil
	}
}

// Publish is [kv.Writer.Publish].
func (p *Publisher) Publish(ctx context.Context, d topology.Document) (res kv.Result, err error) {
	if err = kv.Check(d); err == nil {
		res, err = p.writer.Publish(ctx, d)
	}
	return res, p.explain(fmt.Sprintf("cannot publish the topology of cluster %s (epoch %d)", d.Cluster, d.Epoch), err)
}

// Forget is [kv.Writer.Forget].
func (p *Publisher) Forget(cluster string) { p.writer.Forget(cluster) }

// Show is [kv.Writer.Show].
func (p *Publisher) Show(ctx context.Context, d topology.Document) (topology.Stored, error) {
	s, err := p.writer.Show(ctx, d)
	s.Store = p.cfg.Name
	return s, p.explain("cannot read "+d.Cluster, err)
}

// Check reports whether the znodes of the clusters can be read, and which epochs they have.
func (p *Publisher) Check(ctx context.Context, clusters []string) doctor.Store {
	s := doctor.Store{Name: p.cfg.Name, Epochs: map[string]uint64{}}
	for _, cluster := range clusters {
		k := kv.KeysOf(p.cfg.root(), cluster)
		have, err := store{p}.Read(ctx, k)
		if err != nil {
			s.Error, s.Denied = topology.ErrorText(p.explain("cannot read "+cluster, err)),
				errors.Is(err, zk.ErrNoAuth)
			break
		}
		if epoch := kv.StoredEpoch(k, have); epoch > 0 {
			s.Epochs[cluster] = epoch
		}
	}
	return s
}

// Watch compares the znodes with what was published, until ctx ends. It calls notice with
// changes by others, or with an error.
func (p *Publisher) Watch(ctx context.Context, notice func(drift []topology.Change, err error)) {
	readAll := func([]topology.Change) (map[string]kv.Entry, error) {
		all := map[string]kv.Entry{}
		for _, k := range p.writer.Published() {
			have, err := store{p}.Read(ctx, k)
			if err != nil {
				return nil, p.explain("cannot watch "+string(k), err)
			}
			maps.Copy(all, have)
		}
		return all, nil
	}
	for async.Sleep(ctx, watchEvery+time.Duration(len(p.writer.Published()))*watchSpacing) {
		var drift []topology.Change
		have, err := readAll(nil)
		if err == nil {
			drift, _, err = p.writer.Inspect(have, readAll)
		}
		if (err != nil || len(drift) > 0) && ctx.Err() == nil {
			notice(drift, err)
		}
	}
}

func (p *Publisher) explain(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("zookeeper %s: %s: %w", p.cfg.Name, what, err)
}

// store implements [kv.Store]. The index of an entry is the version of its znode.
type store struct{ *Publisher }

func (s store) Read(ctx context.Context, k kv.Keys) (map[string]kv.Entry, error) {
	return call(ctx, s.Publisher, func(conn *zk.Conn) (map[string]kv.Entry, error) {
		if _, err := conn.Sync("/"); err != nil { // a follower may be behind
			return nil, err
		}
		have := map[string]kv.Entry{}
		for _, key := range k.All() { // the document comes first, so its version guards the other values
			switch value, stat, err := conn.Get(key); {
			case err == nil:
				have[key] = kv.Entry{Value: string(value), Index: uint64(uint32(stat.Version))}
			case !errors.Is(err, zk.ErrNoNode):
				return nil, err
			}
		}
		return have, nil
	})
}

func (s store) Write(ctx context.Context, k kv.Keys, _ uint64, want map[string]string,
	have map[string]kv.Entry) (changed bool, err error) {
	acl := zk.WorldACL(zk.PermAll)
	if s.cfg.User != "" {
		acl = append(zk.WorldACL(zk.PermRead), zk.AuthACL(zk.PermAll)...)
	}
	ops := transaction(k, want, have, acl)
	if ops == nil {
		return false, nil
	}
	_, err = call(ctx, s.Publisher, func(conn *zk.Conn) ([]zk.MultiResponse, error) {
		if _, exists := have[k.Address()]; !exists {
			if err := createParents(conn, k.Address(), acl); err != nil {
				return nil, err
			}
		}
		return conn.Multi(ops...)
	})
	switch {
	case isConflict(err):
		return false, kv.ErrConflict
	case err != nil && !errors.Is(err, zk.ErrNoAuth):
		s.Forget(k.Cluster()) // the transaction may have been executed
	}
	return true, err
}

// transaction returns the operations that write the wanted values; nil if nothing differs. They
// always write the document, so that they fail if somebody else has written it since it was read.
func transaction(k kv.Keys, want map[string]string, have map[string]kv.Entry, acl []zk.ACL) (ops []any) {
	differs := false
	for _, key := range []string{k.Address(), k.Document(), k.Hostname(), k.Port(), k.IPv4(), k.IPv6()} { // parent first
		value, isWanted := want[key]
		old, exists := have[key]
		differs = differs || (isWanted && (!exists || old.Value != value))
		switch {
		case !exists && (isWanted || key == k.Address()):
			ops = append(ops, &zk.CreateRequest{Path: key, Data: []byte(value), Acl: acl})
		case isWanted && (old.Value != value || key == k.Document()):
			ops = append(ops, &zk.SetDataRequest{Path: key, Data: []byte(value),
				Version: int32(old.Index)})
		}
	}
	if !differs {
		return nil
	}
	return ops
}

func createParents(conn *zk.Conn, key string, acl []zk.ACL) error {
	parent := path.Dir(key)
	if exists, _, err := conn.Exists(parent); err != nil || exists {
		return err
	}
	if err := createParents(conn, parent, acl); err != nil {
		return err
	}
	if _, err := conn.Create(parent, nil, 0, acl); !errors.Is(err, zk.ErrNodeExists) {
		return err
	}
	return nil
}
