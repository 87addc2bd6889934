package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// combineAbove is the number of clusters above which one event describes the same finding of all of
// them. Otherwise a dead sidecar of a large fleet would fill the whole log.
const combineAbove = 50

// findingEvents returns the events for findings that appeared or cleared at the same time.
func findingEvents(kind event.Kind, findings []Finding) (events []event.Event) {
	clusters := map[model.Code][]string{}
	for _, f := range findings {
		if names := clusters[f.Code]; len(names) == 0 || names[len(names)-1] != f.Cluster {
			clusters[f.Code] = append(names, f.Cluster)
		}
	}
	combined := map[model.Code]bool{}
	for _, f := range findings {
		x := event.Event{At: f.At, Kind: kind, Cluster: f.Cluster, Server: f.Server, Code: f.Code,
			Title: f.Title, Message: f.Message, Details: map[string]string{"priority": strconv.Itoa(f.Priority)}}
		if names := clusters[f.Code]; len(names) > combineAbove {
			if combined[f.Code] {
				continue
			}
			combined[f.Code] = true
			verb := map[event.Kind]string{event.FindingAppeared: "appeared in", event.FindingCleared: "cleared in"}[kind]
			x.Cluster, x.Server = "", ""
			x.Title = fmt.Sprintf("%s %s %d clusters", f.Code, verb, len(names))
			x.Message = x.Title + ": " + list(names)
			x.Details["clusters"] = strconv.Itoa(len(names))
		}
		events = append(events, x)
	}
	return events
}

func clearedMessage(f *Finding, at time.Time) string {
	what := string(f.Code)
	if f.Server != "" {
		what += " of " + string(f.Server)
	}
	return fmt.Sprintf("%s cleared after %s.", what, phrase.Duration(at.Sub(f.At)))
}

// startedEvent describes the start of a recovery.
func startedEvent(in *model.Intent) event.Event {
	what := in.Title()
	return event.Event{
		At: in.At, Kind: event.RecoveryStarted, Cluster: in.Cluster, Server: in.From, Code: in.Code, Recovery: in.ID,
		By: in.By, Title: fmt.Sprintf("Started a %s from %s to %s", what, orNone(in.From), orNone(in.To)),
		Message: fmt.Sprintf("Started the %s of cluster %s from %s to %s. Reason: %s.",
			what, in.Cluster, orNone(in.From), orNone(in.To),
			strings.TrimSuffix(in.Reason, ".")),
		Details: map[string]string{"kind": string(in.Kind), "from": string(in.From), "to": string(in.To)},
	}
}

// stepEvent describes a step or a hook that has run.
func stepEvent(in *model.Intent, what fmt.Stringer, began time.Time, d time.Duration, node, err string) event.Event {
	took := phrase.Duration(d)
	x := event.Event{At: began.Add(d), Kind: event.RecoveryStep, Cluster: in.Cluster, Recovery: in.ID,
		Message: fmt.Sprintf("Step done in %s: %s.", took, what), Details: map[string]string{"took": took, "node": node}}
	if err != "" {
		x.Message, x.Details["error"] = fmt.Sprintf("Step failed after %s: %s. Error: %s", took, what, err), err
	}
	return x
}

// stepEvents describe executed steps in the order in which they ended.
func stepEvents(in *model.Intent, steps []model.StepResult) (events []event.Event) {
	for n, r := range steps {
		events = append(events, stepEvent(in, r.Step, r.Started, r.Took.D(), r.Node, r.Error))
		events[n].Server = r.Step.Target
	}
	slices.SortStableFunc(events, func(a, b event.Event) int { return a.At.Compare(b.At) })
	return events
}

func hookEvents(in *model.Intent, hooks []model.HookResult) (events []event.Event) {
	for _, r := range hooks {
		events = append(events, stepEvent(in, r, r.Started, r.Took.D(), r.Node, r.Error))
	}
	return events
}

// endedEvent describes the end of a recovery.
func endedEvent(r *model.Recovery) event.Event {
	in := &r.Intent
	x := event.Event{
		At: r.EndedAt, Kind: event.RecoveryEnded, Cluster: in.Cluster, Server: r.To, Code: in.Code, Recovery: in.ID,
		Details: map[string]string{"kind": string(in.Kind), "outcome": string(r.Outcome), "from": string(in.From),
			"to": string(r.To)},
	}
	switch {
	case in.Kind == model.KindSuppressed:
		x.Kind, x.Title = event.Suppressed, "Skipped the failover from "+string(in.From)
		x.Message = fmt.Sprintf("Remora did not start the failover of cluster %s from %s to %s. Reason: %s.", in.Cluster,
			in.From, in.To, strings.TrimSuffix(r.Error, "."))
		return x
	case in.Kind == model.KindOutage && in.Code == "": // no finding was about the primary
		x.Title = "Writes returned without failover"
		x.Message = fmt.Sprintf("Clients of cluster %s can write again. Before, %s.", in.Cluster, in.Reason)
	case in.Kind == model.KindOutage:
		x.Title = fmt.Sprintf("Primary %s recovered without failover", in.From)
		x.Message = fmt.Sprintf("Primary %s in cluster %s is working again. There was no failover. Reason: "+
			"%s.", in.From, in.Cluster,
			strings.TrimSuffix(r.Error, "."))
	case r.Outcome == model.NoCommit:
		x.Title = fmt.Sprintf("Promoted %s, which cannot commit yet", r.To)
		x.Message = fmt.Sprintf("%s is now the primary of cluster %s, but it cannot commit yet.", r.To, in.Cluster)
	case r.Outcome == model.Succeeded:
		x.Title = fmt.Sprintf("Completed the %s from %s to %s", in.Kind, in.From, r.To)
		x.Message = fmt.Sprintf("The %s of cluster %s succeeded. %s is now the primary.", in.Kind, in.Cluster, r.To)
	case r.Outcome == model.RolledBack:
		x.Title = fmt.Sprintf("The %s to %s was rolled back", in.Kind, in.To)
		x.Message = fmt.Sprintf("The %s of cluster %s was rolled back, and %s is still the primary. Reason: %s.", in.Kind,
			in.Cluster, r.To, strings.TrimSuffix(cmp.Or(r.Error, "no reason was recorded"), "."))
	default:
		x.Title = fmt.Sprintf("Cancelled the %s from %s", in.Kind, in.From)
		x.Message = fmt.Sprintf("The %s of cluster %s was cancelled before it started. Reason: %s.", in.Kind, in.Cluster,
			strings.TrimSuffix(r.Error, "."))
	}
	if w := r.Interruption(); w != nil {
		x.Details["writes_impossible"] = phrase.Duration(w.Took.D())
		x.Message += describeInterruption(r)
	}
	if loss := r.Loss(); loss.HasLoss {
		x.Details["loss"], x.Details["lost"] = string(loss.Certainty), phrase.Clip(r.DescribeLoss(), keptMessage)
		x.Message += " " + r.Notice(in.Cluster).Message
	}
	return x
}

// describeInterruption returns a sentence after a space; nothing if the time is unknown.
func describeInterruption(r *model.Recovery) string {
	if w := r.Interruption(); w != nil {
		return fmt.Sprintf(" Writes were unavailable for %s.", w)
	}
	return ""
}

// pausedEvent describes a pause of a cluster, or of all clusters.
func pausedEvent(cluster string, p *model.Paused) event.Event {
	x := event.Event{At: p.At, Kind: event.Paused, Cluster: cluster, By: p.By,
		Details: map[string]string{"reason": p.Reason}}
	x.Message = "Paused " + phrase.ClusterOrAll(cluster)
	if !p.Until.IsZero() {
		x.Details["until"] = formatTime(p.Until)
		x.Message += " until " + x.Details["until"]
	}
	if p.Reason != "" {
		x.Message += ": " + p.Reason
	}
	x.Message += "."
	return x
}

// changed describes a change of a cluster's server by an operator.
func changed(kind event.Kind, cluster string, a topology.Addr, by, format string, args ...any) event.Event {
	return event.Event{Kind: kind, Cluster: cluster, Server: a, By: by, Message: fmt.Sprintf(format, args...)}
}

// titles are for the events that have no title of their own. SUBJECT is the server.
var titles = map[event.Kind]string{
	event.FindingAppeared: "Found a problem", event.RecoveryStep: "Ran a recovery step",
	event.Paused: "Paused automatic failover", event.Resumed: "Resumed automatic failover",
	event.Observed: "Started observing the cluster", event.Managed: "Started managing the cluster",
	event.Acknowledged:    "Acknowledged the last recovery",
	event.DowntimeStarted: "Started a downtime for SUBJECT", event.DowntimeEnded: "The downtime for SUBJECT ended",
	event.ServerDiscovered: "Discovered SUBJECT", event.ServerForgotten: "Removed SUBJECT from the cluster",
	event.Rejoin: "Rejoin of SUBJECT", event.NodeRegistered: "A sidecar registered",
	event.NoLeader: "The fleet had no leader", event.ProxyOverridden: "An operator overrode a proxy's routing while " +
		"there was no leader",
	event.FleetUpgraded:   "Upgraded the fleet's format version",
	event.FleetRecovered:  "Recovered the fleet from an older copy of its state",
	event.SemiSyncChanged: "The semi-sync wait of SUBJECT changed",
	event.ChangeReverted:  "Remora reverted a change on SUBJECT",
	event.NodeFenced:      "Marked a node as fenced",
	event.LeaderChanged:   "The leader changed", event.TokenCreated: "Created an API token",
	event.TokenRevoked: "Revoked an API token", event.SettingFixed: "Applied a doctor fix",
	event.SiteChanged:   "The state of the site has changed",
	event.ServerChanged: "Changed the properties of SUBJECT",
	event.ConfigChanged: "The configuration changed",
}

func titleOf(x *event.Event) string {
	return phrase.Title(titles[x.Kind], cmp.Or(string(x.Server), "a server"))
}
