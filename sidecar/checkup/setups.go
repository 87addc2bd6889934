package checkup

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
)

// This file collects the users and rules of all proxies on the leader. It asks the voters, and the
// agents tell it. No decision about a route waits for that.

const (
	// setupInterval is the time between two readings of a voter's proxy, and agentSetupInterval that
	// for an agent. After a failure, the next reading waits for setupRetry.
	setupInterval      = 5 * time.Second
	agentSetupInterval = 15 * time.Second
	setupRetry         = 30 * time.Second
	// setupLasts is the age at which a setup becomes unknown.
	setupLasts = 45 * time.Second
	// maxSetupSize limits one setup in bytes of JSON, and maxSetups the different ones of agents.
	maxSetupSize = 1 << 20
	maxSetups    = 100
)

// setups contains what one leader knows. It is safe for concurrent use.
type setups struct {
	// key is for the fingerprints of passwords. It is random, so that it reveals nothing about the
	// fleet's secret, which agents do not have. Only sidecars get it, and no user gets a fingerprint.
	key     string
	missing atomic.Pointer[doctor.MissingUsers]

	mu       sync.Mutex
	of       map[string]knownSetup
	distinct map[[sha256.Size]byte]*doctor.Setup
	changes  int
}

type knownSetup struct {
	setup   *doctor.Setup // nil if it is unknown
	failure string
	at      time.Time
}

func newSetups() *setups {
	return &setups{key: rand.Text(), of: map[string]knownSetup{}, distinct: map[[sha256.Size]byte]*doctor.Setup{}}
}

// note stores a setup, or why it is unknown. Equal setups share their memory.
func (s *setups) note(node ledger.Node, setup *doctor.Setup, failure string) {
	raw, _ := json.Marshal(setup) // it has only texts and numbers
	sum := sha256.Sum256(raw)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case setup == nil:
	case s.distinct[sum] != nil:
		setup = s.distinct[sum]
	case len(raw) > maxSetupSize || len(setup.Users) > doctor.MaxSetupUsers || len(setup.Rules) > doctor.MaxSetupRules:
		setup, failure = nil, "they are too large"
	case setup.Declared.Validate() != nil:
		setup, failure = nil, "proxysql.compare is invalid"
	case len(s.distinct) >= maxSetups && node.Role == ledger.Agent:
		setup, failure = nil, fmt.Sprintf("the fleet has more than %d different sets of them", maxSetups)
	default:
		s.distinct[sum] = setup
	}
	if s.of[node.Name].setup != setup {
		s.changes++
	}
	s.of[node.Name] = knownSetup{setup: setup, failure: phrase.Clip(failure, 300), at: time.Now()}
}

// confirm renews what a node has sent before. It returns false if there is nothing.
func (s *setups) confirm(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	known, isKnown := s.of[node]
	if isKnown && known.setup != nil {
		s.of[node] = knownSetup{setup: known.setup, at: time.Now()}
	}
	return known.setup != nil
}

func (s *setups) isResting(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	known, isKnown := s.of[node]
	return isKnown && known.setup == nil && time.Since(known.at) < setupRetry
}

// current forgets what is outdated, and returns the proxies that are in service.
func (s *setups) current(state *ledger.State) (list []doctor.NodeSetup, changes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, isUsed := len(s.of), map[*doctor.Setup]bool{}
	maps.DeleteFunc(s.of, func(name string, k knownSetup) bool {
		return time.Since(k.at) > setupLasts || !isInService(state.Nodes[name])
	})
	s.changes += before - len(s.of)
	for _, name := range state.NodeNames() {
		n, known := state.Nodes[name], s.of[name]
		if !isInService(n) {
			continue
		}
		p := doctor.NodeSetup{Node: name, IsAgent: n.Role == ledger.Agent, Setup: known.setup,
			Error: cmp.Or(known.failure, "the sidecar has not reported them")}
		if len(n.Clusters) > 0 {
			p.Serves = n.Serves
		}
		list, isUsed[known.setup] = append(list, p), true
	}
	maps.DeleteFunc(s.distinct, func(_ [sha256.Size]byte, setup *doctor.Setup) bool { return !isUsed[setup] })
	return list, s.changes
}

func isInService(n ledger.Node) bool { return n.Proxy && n.Phase != ledger.Drained }

// missingUsers returns the result of the last comparison.
func (s *setups) missingUsers() doctor.MissingUsers {
	return *cmp.Or(s.missing.Load(), &doctor.MissingUsers{})
}

// LacksUsers reports whether the proxy of a node refuses users, and its clients can use another
// node instead. Only the leader knows that.
func (s *Checkup) LacksUsers(node string) bool {
	known := s.setups.Load()
	if known == nil {
		return false
	}
	missing := known.missingUsers()
	return missing.HasCompleteProxy && len(missing.Expected[node]) > 0
}

// UsersMissingAfterDrain reads the proxy of a drained voter now, and returns the users that it
// lacks in comparison with those in service. It returns none if it cannot read that proxy.
func (s *Checkup) UsersMissingAfterDrain(ctx context.Context, n ledger.Node) []string {
	known := s.setups.Load()
	if known == nil || s.Ports.SetupClient == nil || n.Role != ledger.Voter || !n.Proxy {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, examineNode)
	defer cancel()
	setup, err := s.askForSetup(ctx, n.Name, known.key)
	if err != nil {
		return nil
	}
	list := slices.DeleteFunc(s.examineSetups(ctx), func(p doctor.NodeSetup) bool { return p.Node == n.Name })
	list = append(list, doctor.NodeSetup{Node: n.Name, Setup: setup})
	return doctor.FindMissingUsers(list, HostgroupsOf(s.Specs())).Expected[n.Name]
}

// HostgroupsOf returns the hostgroups of each cluster that uses ProxySQL.
func HostgroupsOf(specs *ledger.Specs) map[string]topology.Hostgroups {
	groups := map[string]topology.Hostgroups{}
	for name, spec := range specs.WithProxy().Clusters {
		groups[name] = spec.Hostgroups
	}
	return groups
}

// BeginTerm forgets what an earlier leader has collected. It returns how to get the users that
// proxies lack.
func (s *Checkup) BeginTerm() (missingUsers func(cluster string) (all, expected map[string][]string)) {
	known := newSetups()
	s.setups.Store(known)
	return func(cluster string) (all, expected map[string][]string) {
		missing := known.missingUsers()
		return missing.Of[cluster], missing.Expected
	}
}

// EndTerm makes this node refuse the setups of agents.
func (s *Checkup) EndTerm() { s.setups.Store(nil) }

// CompareProxies keeps the missing users up to date until a term ends. It first waits, because a
// term often begins with a failover.
func (s *Checkup) CompareProxies(ctx context.Context) {
	known, comparedChanges, comparedSpecs := s.setups.Load(), -1, s.Specs()
	for async.Sleep(ctx, setupInterval) {
		s.askForSetups(ctx, known, known.isResting)
		state := s.Ports.Consensus.State()
		if list, changes := known.current(state); changes != comparedChanges || state.Specs != comparedSpecs {
			comparedChanges, comparedSpecs = changes, state.Specs
			known.missing.Store(new(doctor.FindMissingUsers(list, HostgroupsOf(state.Specs))))
		}
	}
}

func (s *Checkup) askForSetups(ctx context.Context, known *setups, skips func(node string) bool) {
	ctx, cancel := context.WithTimeout(ctx, examineNode)
	defer cancel()
	var asking sync.WaitGroup
	for _, n := range s.Voters() {
		if !isInService(n) || skips(n.Name) {
			continue
		}
		asking.Go(func() {
			switch setup, err := s.askForSetup(ctx, n.Name, known.key); {
			case err == nil:
				known.note(n, setup, "")
			case !errors.Is(ctx.Err(), context.Canceled): // not if a user has interrupted the doctor
				known.note(n, nil, topology.ErrorText(err))
			}
		})
	}
	asking.Wait()
}

func (s *Checkup) askForSetup(ctx context.Context, node, key string) (*doctor.Setup, error) {
	if node == s.Settings.Node {
		return s.ProxySetup(ctx, peer.SetupRequest{Key: key})
	}
	return s.Ports.SetupClient(s.Greeter.APIOf(node)).ProxySetup(ctx, peer.SetupRequest{Key: key})
}

// examineSetups reads the voters' proxies now. Only the leader also knows those of the agents.
func (s *Checkup) examineSetups(ctx context.Context) []doctor.NodeSetup {
	if s.Ports.SetupClient == nil {
		return nil
	}
	known := cmp.Or(s.setups.Load(), newSetups())
	s.askForSetups(ctx, known, func(string) bool { return false })
	list, _ := known.current(s.Ports.Consensus.LastKnown())
	return list
}

// ProxySetup reads the users and rules of this node's proxy.
func (s *Checkup) ProxySetup(ctx context.Context, r peer.SetupRequest) (*doctor.Setup, error) {
	return ReadSetup(ctx, &s.Settings, s.Ports.ProxySetup, r.Key)
}

// ReadSetup reads no password if it would cross the network in clear text.
func ReadSetup(ctx context.Context, cfg *config.Config, read external.ProxySetup, key string) (*doctor.Setup, error) {
	if read == nil {
		return nil, errors.New("this node has no proxy")
	}
	if !cfg.ProxySQL.IsPrivate() {
		key = ""
	}
	setup, err := read(ctx, []byte(key))
	if err == nil {
		setup.Declared = cfg.Current().ProxySQL.Compare
	}
	return setup, err
}

// SubmitSetup stores the users and rules of an agent's proxy. Only the leader can do that.
func (s *Checkup) SubmitSetup(_ context.Context, r peer.SetupReport) (peer.SetupReply, error) {
	known, node := s.setups.Load(), s.Ports.Consensus.State().Nodes[r.Node]
	switch {
	case known == nil:
		return peer.SetupReply{}, s.FollowerError("accept the users and rules")
	case node.Role != ledger.Agent || node.ID != peer.AgentID(r.Secret):
		return peer.SetupReply{}, fmt.Errorf("%w: the name %.80q does not belong to this agent", api.ErrForbidden, r.Node)
	case r.Key != known.key:
		return peer.SetupReply{Key: known.key}, nil
	case r.Setup == nil && r.Error == "":
		return peer.SetupReply{Key: known.key, IsKnown: known.confirm(r.Node)}, nil
	}
	known.note(node, r.Setup, r.Error)
	return peer.SetupReply{Key: known.key, IsKnown: true}, nil
}
