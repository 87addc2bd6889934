package member

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader"
)

// SetTerm begins a term of this node as the leader, or ends it with nil.
func (s *Member) SetTerm(t *leader.Term) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t != nil {
		t.Evidence.Leases.Begin(s.Ports.Clock().Boot, s.Ports.Consensus.State().Nodes)
	}
	s.term = t
}

// Leading returns the current term; nil on a follower.
func (s *Member) Leading() *leader.Term {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term
}

// FollowerError is the answer of a follower to a request that only the leader can execute.
func (s *Member) FollowerError(what string) error {
	leader, _ := s.Ports.Consensus.Leader()
	return fmt.Errorf("cannot %s: %s is %w (leader: %s)", what, s.Settings.Node, api.ErrNotLeader,
		cmp.Or(leader, "unknown"))
}

// Controller returns the controller of a cluster; an error on a follower.
func (s *Member) Controller(cluster string) (*leader.Controller, error) {
	t, err := s.TermFor(cluster)
	if err != nil {
		return nil, err
	}
	if ctl := t.Controller(cluster); ctl != nil {
		return ctl, nil
	}
	return nil, fmt.Errorf("this node is %w for cluster %s yet, because the cluster was just added; try "+
		"again", api.ErrNotLeader,
		cluster)
}

// TermFor returns the current term for a request about a cluster; an error on a follower.
func (s *Member) TermFor(cluster string) (*leader.Term, error) {
	if !s.Specs().Has(cluster) {
		return nil, NoClusterError(s.Specs(), cluster)
	}
	if t := s.Leading(); t != nil {
		return t, nil
	}
	return nil, s.FollowerError("handle the request for cluster " + cluster)
}

// NoClusterError is the answer to a request about an unknown cluster.
func NoClusterError(specs *ledger.Specs, name string) error {
	return fmt.Errorf("cluster %q: %w (clusters: %s)", name, api.ErrNotFound,
		cmp.Or(strings.Join(specs.Names(), ", "), "none"))
}

// ControllerOf returns the controller of a cluster; nil without a term, or if it has none.
func ControllerOf(t *leader.Term, cluster string) *leader.Controller {
	if t == nil {
		return nil
	}
	return t.Controller(cluster)
}
