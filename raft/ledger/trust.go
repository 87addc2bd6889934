package ledger

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// FeatureTrust names the feature that stores the trusted servers.
	FeatureTrust = "trusted_servers"

	maxTrustedServers = 10_000
	maxKeysOfServer   = 32
)

// Trust lets servers receive passwords. It adds their keys to those that they have. The ledger does
// not know who may do that: the API accepts the request only with a node's certificate.
type Trust struct {
	Servers []policy.TrustedServer `json:"servers"`
}

func (t *Trust) apply(s *State, e entry) Result {
	next := s.Specs.Trusted
	var events []event.Event
	for _, server := range t.Servers {
		before, wasTrusted := next.Find(server.Server)
		next = next.With(server)
		after, _ := next.Find(server.Server)
		added := after.Keys[len(before.Keys):]
		switch {
		case server.Server == "":
			return refuse(RuleCommand, "a server has no address")
		case len(after.Keys) > maxKeysOfServer:
			return refuse(RuleLimit, "%s has reached the limit of %d keys; remove old ones with `remora server distrust`",
				server.Server, maxKeysOfServer)
		case len(next) > maxTrustedServers:
			return refuse(RuleLimit, "the limit of %d trusted servers has been reached", maxTrustedServers)
		case wasTrusted && len(added) == 0:
			continue
		}
		x := event.Event{Kind: event.ConfigChanged, Server: server.Server, Title: "Trusted " + string(server.Server),
			Message: fmt.Sprintf("%s may now receive Remora's passwords.", server.Server)}
		if len(added) > 0 {
			keys := xslices.Join(added, ", ", func(k policy.ServerKey) string { return k.Fingerprint })
			x.Message += " Accepted its key " + keys + "."
			x.Details = map[string]string{"fingerprint": keys}
		}
		events = append(events, x)
	}
	s.setTrusted(next, e, events...)
	return Result{}
}

// Distrust removes a trusted server, or one of its keys.
type Distrust struct {
	Server topology.Addr `json:"server"`
	// Fingerprint selects the key; empty: the server with all keys.
	Fingerprint string `json:"fingerprint,omitempty"`
}

func (d *Distrust) apply(s *State, e entry) Result {
	server, isTrusted := s.Specs.Trusted.Find(d.Server)
	n := slices.IndexFunc(server.Keys, func(k policy.ServerKey) bool { return k.Is(d.Fingerprint) })
	switch {
	case !isTrusted:
		return refuse(RuleUnknown, "no command has trusted %s; see `remora server trusted`", d.Server)
	case d.Fingerprint != "" && n < 0:
		return refuse(RuleUnknown, "%s has no key with that fingerprint; see `remora server trusted`", d.Server)
	case d.Fingerprint == "", len(server.Keys) == 1: // an address without a key would trust every server there
		s.distrust(e, d.Server)
		return Result{}
	}
	removed := server.Keys[n].Fingerprint
	server.Keys = slices.Concat(server.Keys[:n], server.Keys[n+1:])
	s.setTrusted(s.Specs.Trusted.Without(d.Server).With(server), e, event.Event{Kind: event.ConfigChanged,
		Server: d.Server, Title: "Removed a key of " + string(d.Server), Details: map[string]string{"fingerprint": removed},
		Message: fmt.Sprintf("Removed the key %s of %s.", removed, d.Server)})
	return Result{}
}

// distrust removes those of some addresses that are trusted.
func (s *State) distrust(e entry, addrs ...topology.Addr) {
	var events []event.Event
	for _, t := range s.Specs.Trusted {
		if slices.Contains(addrs, t.Server) {
			events = append(events, event.Event{Kind: event.ConfigChanged, Server: t.Server,
				Title:   "Ended the trust in " + string(t.Server),
				Message: fmt.Sprintf("Removed %s from the trusted servers.", t.Server)})
		}
	}
	s.setTrusted(s.Specs.Trusted.Without(addrs...), e, events...)
}

// setTrusted stores a list if events describe a change. The new version makes each sidecar save it.
func (s *State) setTrusted(list policy.TrustedServers, e entry, events ...event.Event) {
	if len(events) == 0 {
		return
	}
	s.Specs = &Specs{Version: s.Specs.Version + 1, Clusters: s.Specs.Clusters, Trusted: list}
	for n := range events {
		if events[n].Details == nil {
			events[n].Details = map[string]string{}
		}
		events[n].Details["version"] = strconv.FormatUint(s.Specs.Version, 10)
	}
	s.note(e, events...)
}

// WithoutTrust returns a copy that trusts no server.
func (s *State) WithoutTrust() *State {
	next := s.Clone()
	next.Specs = &Specs{Version: s.Specs.Version, Clusters: s.Specs.Clusters}
	return next
}
