package ledger

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Specs is the configuration of all clusters. A change replaces the whole value.
type Specs struct {
	// Version increases by one with each change. 0: the fleet has not been founded yet.
	Version  uint64                    `json:"version"`
	Clusters map[string]policy.Cluster `json:"clusters,omitempty"`
	// Trusted are the servers that may receive passwords although no file lists them.
	Trusted policy.TrustedServers `json:"trusted,omitzero" since:"2"`
}

// Names returns the sorted names of the clusters.
func (s *Specs) Names() []string { return slices.Sorted(maps.Keys(s.Clusters)) }

// Has reports whether a cluster is configured.
func (s *Specs) Has(cluster string) bool {
	_, ok := s.Clusters[cluster]
	return ok
}

// lacksHostgroups reports whether a cluster is configured without hostgroups.
func (s *Specs) lacksHostgroups(cluster string) bool {
	spec, ok := s.Clusters[cluster]
	return ok && !spec.UsesProxy()
}

// WithProxy returns the configuration of the clusters that have hostgroups.
func (s *Specs) WithProxy() *Specs {
	clusters := maps.Clone(s.Clusters)
	maps.DeleteFunc(clusters, func(_ string, c policy.Cluster) bool { return !c.UsesProxy() })
	return &Specs{Version: s.Version, Clusters: clusters}
}

// Observes reports whether Remora only monitors a cluster. The configuration decides until the
// cluster is discovered.
func (s *Specs) Observes(state *State, cluster string) bool {
	if c, known := state.Clusters[cluster]; known {
		return c.Observed
	}
	return s.Clusters[cluster].Mode == policy.Observe
}

// Observes is [Specs.Observes] with the configuration in this state.
func (s *State) Observes(cluster string) bool { return s.Specs.Observes(s, cluster) }

// Spec returns the configuration of a cluster; the zero value if there is none.
func (s *State) Spec(cluster string) policy.Cluster { return s.Specs.Clusters[cluster] }

// Configure adds, changes and removes clusters, either all of them or none.
type Configure struct {
	// Expect is the version of the configuration on which the change is based.
	Expect    uint64                     `json:"expect"`
	Put       map[string]policy.Cluster  `json:"put,omitempty"`
	Remove    []string                   `json:"remove,omitempty"`
	SiteLinks map[string]policy.SiteLink `json:"site_links,omitempty"`
}

func (c *Configure) apply(s *State, e entry) Result {
	if c.Expect != s.Specs.Version {
		return refuse(RuleStale, "the change is based on configuration version %d, but the fleet is at version "+
			"%d", c.Expect,
			s.Specs.Version)
	}
	next := c.result(s.Specs)
	changes := policy.Compare(s.Specs.Clusters, next.Clusters)
	if len(changes) == 0 {
		s.setSiteLinks(c.SiteLinks, e)
		return Result{}
	}
	var unknown []string
	for _, d := range changes {
		if why := s.RefuseChange(d); why != nil {
			return refuse(RuleInUse, "%s", why)
		}
		if d.Action == policy.Add || (d.Key == "hostgroups.writer" && s.Specs.lacksHostgroups(d.Cluster)) {
			unknown = append(unknown, d.Cluster)
		}
	}
	x := configuredEvent(next.Version, changes)
	var removed []topology.Addr
	for _, name := range c.Remove {
		removed = slices.Concat(removed, s.Clusters[name].Servers, s.Spec(name).Seeds)
		for _, text := range s.SavedFilesOf(name) {
			x.Message += " Note: " + text + "."
		}
		delete(s.Clusters, name)
	}
	// A sidecar cannot fence a cluster that it does not know yet.
	for name, n := range s.Nodes {
		if n.Proxy {
			n.Holds = filtered(slices.Concat(n.Holds, unknown), func(x string) bool { return !next.Has(x) || !n.Serves(x) })
			slices.Sort(n.Holds)
			s.Nodes[name] = n
		}
	}
	s.Specs = next
	s.note(e, x)
	for _, spec := range next.Clusters { // one change can move a server to another cluster
		removed = slices.DeleteFunc(removed, func(a topology.Addr) bool { return slices.Contains(spec.Seeds, a) })
	}
	s.distrust(e, removed...)
	s.setSiteLinks(c.SiteLinks, e)
	return Result{}
}

// SavedFilesOf describes the files with saved transactions of a cluster. Its removal leaves these
// files on disk, but `remora rescued` no longer lists them.
func (s *State) SavedFilesOf(cluster string) (list []string) {
	for _, r := range s.Clusters[cluster].Rescued {
		if !r.IsHarmless() {
			list = append(list, fmt.Sprintf("the transactions saved from %s remain in the file %s on node %s, but "+
				"`remora rescued list` does not show the files of removed clusters",
				r.Server, r.File, r.Node))
		}
	}
	return list
}

// result returns the configuration after the change.
func (c *Configure) result(old *Specs) *Specs {
	next := &Specs{Version: old.Version + 1, Clusters: map[string]policy.Cluster{}, Trusted: old.Trusted}
	maps.Copy(next.Clusters, old.Clusters)
	maps.Copy(next.Clusters, c.Put)
	for _, name := range c.Remove {
		delete(next.Clusters, name)
	}
	return next
}

// RefuseChange returns the reason why a setting cannot change now; nil if it can.
func (s *State) RefuseChange(d policy.Difference) *reason.Reason {
	c := s.Clusters[d.Cluster]
	// `ignore: true` is the way out of a recovery that waits for a server.
	if c.Intent != nil && d.Key != "policy.servers" {
		return reason.Newf("%s %s of cluster %s is running; until it finishes, you can change only policy.servers",
			c.Intent.Kind, c.Intent.ID, d.Cluster)
	}
	if why := c.refuseUpstreamChange(d); why != nil {
		return why
	}
	if c.Route.Epoch == 0 || (d.Action != policy.Remove && d.Key != "hostgroups.writer" && d.Key != "hostgroups.reader") {
		return nil
	}
	if !c.Observed {
		return reason.Newf("Remora manages the hostgroups of cluster %s; run `remora cluster release %[1]s` first", d.Cluster)
	}
	for _, name := range s.NodeNames() {
		if n := s.Nodes[name]; s.MayRoute(&n, d.Cluster) && !slices.Contains(n.Holds, d.Cluster) {
			return reason.Newf("the proxy on %s has not released cluster %s yet; see `remora status`", name, d.Cluster)
		}
	}
	return nil
}

func configuredEvent(version uint64, changes []policy.Difference) event.Event {
	x := event.Event{Kind: event.ConfigChanged, Cluster: changes[0].Cluster,
		Details: map[string]string{"version": strconv.FormatUint(version, 10)}}
	var words []string
	for _, d := range changes {
		if d.Cluster != x.Cluster {
			x.Cluster = ""
		}
		switch d.Action {
		case policy.Add:
			words = append(words, "added cluster "+d.Cluster)
		case policy.Remove:
			words = append(words, "removed cluster "+d.Cluster)
		case policy.Change:
			words = append(words, fmt.Sprintf("changed %s for cluster %s from %s to %s", d.Key, d.Cluster, d.From, d.To))
		}
	}
	x.Message = fmt.Sprintf("Applied version %d of the configuration: %s.", version, strings.Join(words, "; "))
	return x
}

// RecordPassword records which replicas do not use the current replication password yet.
type RecordPassword struct {
	Cluster string `json:"cluster"`
	// Digest identifies the current replication account and its password.
	Digest string `json:"digest"`
	// Updated is a replica that has just got this password; empty: none.
	Updated topology.Addr `json:"updated,omitempty"`
}

func (r *RecordPassword) cluster() string { return r.Cluster }

func (r *RecordPassword) change(s *State, c *Cluster, e entry) Result {
	if c.PasswordDigest != "" && c.PasswordDigest != r.Digest {
		for _, a := range c.Servers {
			c.Records = c.Records.With(a, func(x *model.Record) { x.HasOldPassword = a != c.Route.Writer || c.Intent != nil })
		}
		s.note(e, event.Event{Kind: event.ConfigChanged, Cluster: c.Name, Title: "The replication password changed",
			Message: "The replication password for cluster " + c.Name + " has changed. Remora will update the replicas " +
				"one at a time."})
	}
	c.PasswordDigest = r.Digest
	c.Records = c.Records.With(r.Updated, func(x *model.Record) { x.HasOldPassword = false })
	return Result{}
}

// OldPassword lists the servers that may still use an earlier replication password.
func (c Cluster) OldPassword() []topology.Addr {
	return filtered(c.Servers, func(a topology.Addr) bool { return !c.Records.Of(a).HasOldPassword })
}
