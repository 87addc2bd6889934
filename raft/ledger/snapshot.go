package ledger

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Encode writes the state as one JSON document. Equal states give equal bytes.
func (s *State) Encode(w io.Writer) error {
	if err := json.NewEncoder(w).Encode(s); err != nil {
		return fmt.Errorf("encode the state: %w", err)
	}
	return nil
}

// Decode reads a state that [State.Encode] of this or an earlier release has written. The error for
// a newer format is [ErrNewerVersion]. Unknown fields and inconsistent data are errors too.
func Decode(r io.Reader) (*State, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("cannot read the state: %w", err)
	}
	var head struct {
		Version int `json:"version"`
		Specs   struct {
			Clusters policyProbes `json:"clusters"`
		} `json:"specs"`
	}
	if err := json.Unmarshal(data, &head); err != nil && head.Version <= Version {
		return nil, fmt.Errorf("cannot decode the ledger: %w", err)
	}
	switch {
	case head.Version > Version:
		return nil, errNewer("the ledger", head.Version)
	case head.Version < 1:
		return nil, fmt.Errorf("cannot decode the ledger: invalid version %d", head.Version)
	}
	s := NewState()
	if head.Version == 1 && head.Specs.Clusters.areLegacy() {
		legacy := legacyState{State: s}
		err = decodeStrictly(data, &legacy)
		s = legacy.current()
	} else {
		err = decodeStrictly(data, s)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot decode the ledger: %w", err)
	}
	if s.Nodes == nil || s.Clusters == nil || s.Events == nil || s.Specs == nil {
		return nil, errors.New("cannot decode the ledger: the nodes, specs, clusters and events fields " +
			"must not be null")
	}
	for n, t := range s.Tokens { // otherwise it could not be revoked
		if !tokenName.MatchString(t.Name) || (n > 0 && s.Tokens[n-1].Name >= t.Name) {
			return nil, fmt.Errorf("cannot decode the ledger: token %.80q is invalid, or is out of order", t.Name)
		}
	}
	for name, c := range s.Clusters {
		if err := c.check(name); err != nil {
			return nil, fmt.Errorf("cannot decode the state of cluster %q: %w", name, err)
		}
	}
	topology.MakeTimesWritable(s)
	return s, nil
}

// check returns an error if a cluster in a snapshot breaks a condition on which [State.Apply]
// relies.
func (c Cluster) check(name string) error {
	switch {
	case c.Name != name:
		return fmt.Errorf("its name is %q", c.Name)
	case (c.Intent == nil) != (c.Recovery == nil):
		return errors.New("its intent and recovery fields must both be set or both be empty")
	case !slices.IsSorted(c.Servers):
		return errors.New("its servers are not sorted")
	case !slices.IsSortedFunc(c.Records, func(a, b model.Record) int { return compareAddr(a.Addr, b.Addr) }):
		return errors.New("its servers are not sorted")
	}
	return nil
}
