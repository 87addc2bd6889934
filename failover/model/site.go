package model

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// SiteState indicates whether the cluster of this site may accept writes. docs/internals/sites.md
// describes the transitions, and test/model/sites.pml checks them.
type SiteState string

// The states. A cluster without an upstream has none, and counts as active.
const (
	SiteActive    SiteState = "active"
	SitePausing   SiteState = "pausing"   // the proxies hold writes; the site may resume on its own
	SiteSealing   SiteState = "sealing"   // the primary is becoming read-only
	SiteSealed    SiteState = "sealed"    // the other site may open when it has the final history
	SiteWithdrawn SiteState = "withdrawn" // it opens when the other site has recorded that it will not
	SiteAsking    SiteState = "asking"    // it may have missed a takeover, and waits for the other site
	SiteStandby   SiteState = "standby"
	SiteOpening   SiteState = "opening" // the primary is becoming writable
)

// SiteStates are all states.
var SiteStates = []SiteState{SiteActive, SitePausing, SiteSealing, SiteSealed, SiteWithdrawn, SiteAsking, SiteStandby,
	SiteOpening}

// MayWrite reports whether Remora may make a server of the site writable.
func (s SiteState) MayWrite() bool {
	return s == "" || s == SiteActive || s == SitePausing || s == SiteOpening
}

// Site is the record of a cluster with an upstream in the ledger.
type Site struct {
	// Version counts the changes of this record.
	Version uint64 `json:"version,omitempty"`
	// State is active, pausing, sealing, sealed, withdrawn, asking, standby or opening.
	State SiteState `json:"state,omitempty"`
	// Generation increases with each seal and each takeover. The site with the higher one wins.
	Generation uint64 `json:"generation,omitempty"`
	// Declined is the last generation whose withdrawal this standby has recorded.
	Declined uint64 `json:"declined,omitempty"`
	// Since is when the state began.
	Since time.Time `json:"since,omitzero"`
	// Epoch is that of the last route that the site has caused.
	Epoch uint64 `json:"epoch,omitempty"`
	// Message is the reason why the site has this state.
	Message string `json:"message,omitempty"`
	// Operation is the ID of the last operation that has changed the record.
	Operation string `json:"operation,omitempty"`
	// Final contains all transactions of a sealed site.
	Final gtid.Set `json:"final,omitzero"`
	// Events are the scheduled events of the last writable primary of either site.
	Events *topology.Events `json:"events,omitempty"`
	// IsTakeover is true if a person has begun this generation without a seal.
	IsTakeover bool `json:"is_takeover,omitempty"`
	// DiscardsRelayLog is true if this person has given up what the top server has not applied.
	DiscardsRelayLog bool `json:"discards_relay_log,omitempty"`
	// WasReplaced is true if the other site has taken over, and this one does not follow it yet.
	WasReplaced bool `json:"was_replaced,omitempty"`
	// Forward are the addresses to which a standby forwards writes. At an active site, the sessions
	// that still use them may end.
	Forward []topology.Addr `json:"forward,omitempty"`
	// Holds is true if the proxies of a standby hold writes.
	Holds bool `json:"holds,omitempty"`
	// Source is the last server of the upstream that the primary has followed.
	Source topology.Addr `json:"source,omitempty"`
	// ChannelBoot has the address and the boot ID that the primary had then.
	ChannelBoot string `json:"channel_boot,omitempty"`
	// Obstacle is the reason why Remora must not replace the channel from the upstream. It stays
	// known after the channel is gone, until a person has started another one.
	Obstacle string `json:"obstacle,omitempty"`
	// Reverting are the transactions that the servers are reverting, because the upstream lacks them.
	Reverting gtid.Set `json:"reverting,omitzero"`
	// Reverted are those that reverts and rebuilds have removed.
	Reverted gtid.Set `json:"reverted,omitzero"`
	Takeover Takeover `json:"takeover,omitzero"`
	// SidecarProcesses identify the sidecar processes that have run while the site was active.
	SidecarProcesses []string `json:"sidecar_processes,omitempty"`
}

// Takeover is what a site knows about the last takeover by either site. The ledger copies it to the
// history of recoveries.
type Takeover struct {
	// Generation is the one that the takeover has begun.
	Generation uint64 `json:"generation"`
	// From is the primary of the replaced site, if it is known.
	From topology.Addr `json:"from,omitempty"`
	// To is the primary of the site that has taken over.
	To topology.Addr `json:"to,omitempty"`
	// IsCompared is true if the replaced site has compared its primary with the new one.
	IsCompared bool `json:"is_compared,omitempty"`
	// Lost is the result of that comparison.
	Lost []LostPart `json:"lost,omitempty"`
}

// isTooLarge reports whether the report of another site does not fit into the ledger.
func (t *Takeover) isTooLarge() bool {
	const largest = 256 << 10
	size := len(t.From) + len(t.To)
	for _, x := range t.Lost {
		const overhead, longestEscape = 100, 6 // in JSON
		size += overhead + len(x.Set.String()) + longestEscape*(len(x.Message)+len(x.Server)+len(x.Precision))
	}
	return size > largest
}

// ApplyToRoute returns a route with what the proxies must do in this state. s may be nil.
func (s *Site) ApplyToRoute(r topology.Route) topology.Route {
	if s == nil {
		return r
	}
	r.Mode, r.IsStandby, r.Forward, r.HoldsForward = topology.Open, false, s.Forward, true
	switch s.State {
	case SiteActive:
	case SiteStandby, SiteOpening:
		r.IsStandby, r.HoldsForward = true, s.Holds
	case SitePausing, SiteSealing, SiteSealed, SiteWithdrawn:
		r.Mode = topology.Paused
	case SiteAsking:
		r.Mode = topology.Fenced
	}
	r.HoldsForward = r.HoldsForward && len(r.Forward) > 0
	return r
}

// SiteReport is what the leader of a site tells the other one about a cluster.
type SiteReport struct {
	// Version is that of the record of the site.
	Version uint64 `json:"version"`
	// State is active, pausing, sealing, sealed, withdrawn, asking, standby or opening.
	State SiteState `json:"state"`
	// Generation increases with each seal and each takeover.
	Generation uint64 `json:"generation"`
	// Declined is the last generation whose withdrawal the standby has recorded.
	Declined uint64 `json:"declined,omitempty"`
	// IsTakeover is true if a person has begun this generation without a seal.
	IsTakeover bool `json:"is_takeover,omitempty"`
	// Primary is the primary, or the top server of a standby.
	Primary topology.Addr `json:"primary,omitempty"`
	// Servers are all servers of the cluster at that site.
	Servers []topology.Addr `json:"servers,omitempty"`
	// Donors are its replicas that have all rows.
	Donors []topology.Addr `json:"donors,omitempty"`
	// Executed are the transactions of Primary. Those of a sealed site are final.
	Executed gtid.Set `json:"executed,omitzero"`
	// Events are the scheduled events of a sealed site.
	Events *topology.Events `json:"events,omitempty"`
	// IsOpen is true if the site accepts writes, and none of its proxies forwards new ones.
	IsOpen bool `json:"is_open,omitempty"`
	// IsReadOnly is true if Primary is read-only.
	IsReadOnly bool     `json:"is_read_only,omitempty"`
	Takeover   Takeover `json:"takeover,omitzero"`
	// Obstacle is the reason why a standby could not become active in a site switch now.
	Obstacle string `json:"obstacle,omitempty"`
}

// Validate returns an error if a report must not be used as that of an upstream.
func (r *SiteReport) Validate(u policy.Upstream) error {
	const mostServers, mostEvents, longestText, longestSet = 1000, 1000, 1000, 256 << 10
	isInvalid := func(a topology.Addr) bool { _, err := topology.ParseAddr(string(a)); return err != nil }
	isTooLong := func(text string) bool { return len(text) > longestText }
	switch events := cmp.Or(r.Events, &topology.Events{}); {
	case !slices.Contains(SiteStates, r.State):
		return errors.New("the state of the site is unknown")
	case r.Generation > 1<<50:
		return errors.New("the generation is too high")
	case len(r.Servers) > mostServers || len(events.Idle) > mostEvents || len(r.Executed.String()) > longestSet:
		return errors.New("the report is too large")
	case isTooLong(r.Obstacle) || slices.ContainsFunc(events.Idle, isTooLong):
		return errors.New("the report is too large")
	case len(r.Donors) > len(r.Servers) || slices.ContainsFunc(r.Donors, isInvalid):
		return errors.New("the report contains an invalid donor")
	case r.Takeover.isTooLarge():
		return errors.New("the report of the takeover is too large")
	case (r.Primary != "" && isInvalid(r.Primary)) || slices.ContainsFunc(r.Servers, isInvalid):
		return errors.New("the report contains an invalid address")
	case !slices.ContainsFunc(r.Servers, u.Has):
		return errors.New("its cluster has none of the servers in upstream.addresses; check `sites`")
	}
	return nil
}

// Upstream is the configuration of a cluster's upstream, with what the leader knows about it.
type Upstream struct {
	policy.Upstream
	// Readings has one entry for each address that the leader has tried.
	Readings []UpstreamReading `json:"readings,omitempty"`
	UpstreamLag
	// Report is the last one of the other site.
	Report *SiteReport `json:"report,omitempty"`
	// HeardAt is when that report arrived.
	HeardAt time.Time `json:"heard_at,omitzero"`
	// ReportError is the reason why the last request to the other site has failed.
	ReportError string `json:"report_error,omitempty"`
}

// UpstreamReading is the last attempt to read a server of the upstream.
type UpstreamReading struct {
	Addr topology.Addr `json:"addr"`
	// At is when the attempt began.
	At time.Time `json:"at"`
	// Error is the reason why it has failed.
	Error string `json:"error,omitempty"`
	// ReadOnly is the value of read_only.
	ReadOnly bool `json:"read_only,omitempty"`
	// Executed are the transactions of the server.
	Executed gtid.Set `json:"executed,omitzero"`
	// UnchangedSince is the first reading with the same result.
	UnchangedSince time.Time `json:"unchanged_since,omitzero"`
}

// UpstreamPlan tells the adapter how a step treats the channel from the upstream.
type UpstreamPlan struct {
	// Addresses identify such a channel that a person has created.
	Addresses []topology.Addr
	// StandbySource is set if the site must not accept writes. A server that would become writable
	// gets a channel from this source instead.
	StandbySource topology.Addr
}

// SiteStatus describes a cluster with an upstream for people.
type SiteStatus struct {
	// State is active, pausing, sealing, sealed, withdrawn, asking, standby or opening.
	State SiteState `json:"state"`
	// Generation increases with each seal and each takeover.
	Generation uint64 `json:"generation"`
	// Source is the server from which the primary replicates.
	Source topology.Addr `json:"source,omitempty"`
	UpstreamLag
	// Other is the state of the other site. It is empty if that site does not report.
	Other SiteState `json:"other,omitempty"`
	// Message contains the same in a sentence.
	Message string `json:"message"`
}

// UpstreamLag is how far a primary is behind its upstream. The zero value means that it is unknown.
type UpstreamLag struct {
	// Behind is the lag. It is omitted if it is unknown.
	Behind *policy.Duration `json:"behind,omitempty"`
	// BehindAtLeast is a lower bound of an unknown lag, which began before this leader saw it.
	BehindAtLeast policy.Duration `json:"behind_at_least,omitempty"`
}

// Least returns the lag, or else its lower bound.
func (l UpstreamLag) Least() policy.Duration {
	if l.Behind != nil {
		return *l.Behind
	}
	return l.BehindAtLeast
}

// DescribeLag returns "1.5 s behind", "at least 40 s behind" or "lag unknown".
func (l UpstreamLag) DescribeLag() string {
	switch {
	case l.Behind != nil:
		return fmt.Sprintf("%.1f s behind", l.Behind.D().Seconds())
	case l.BehindAtLeast > 0:
		return "at least " + phrase.LowerBound(l.BehindAtLeast.D()) + " behind"
	}
	return "lag unknown"
}
