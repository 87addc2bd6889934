package overview

import (
	"reflect"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Cluster is the overview of one cluster.
type Cluster struct {
	Row    api.ClusterRow
	Answer model.Availability
	// Faulty contains the nodes whose proxies do not have the current route, or have a fault.
	Faulty map[string]Proxy
}

// Proxy is what is wrong with a proxy.
type Proxy struct {
	State api.ProxyState
	Fault string // see [topology.Proxy.Fault]
}

// Of returns the overview of a cluster after an examination.
func Of(assessed *assess.Cluster, v *model.Examination) Cluster {
	c := assessed.Input
	s := &c.Snapshot
	x := Cluster{Answer: model.AvailabilityOf(s.Cluster, v.Writes, v.Decision.Activity, c.Intent)}
	x.Answer.Work, x.Answer.HasNoReader = v.Next.Work, diagnosis.HasNoReader(assessed)
	x.Answer.AddNews(c.Last, s.TakenAt)
	x.Answer.Warnings, x.Answer.Losses = v.Warnings, v.Next.Losses
	x.Row = api.ClusterRow{
		Name: s.Cluster, State: v.State, Summary: diagnosis.Summary(v.State, v.Writes, v.Findings, c.Intent),
		Availability: api.ShortAvailability{Possible: x.Answer.Possible, Headline: x.Answer.Headline, Cause: x.Answer.Cause,
			HasNoReader: x.Answer.HasNoReader},
		Readiness: api.ShortReadiness{Level: v.Readiness.Level, Message: v.Readiness.Message}, AloneSince: v.AloneSince,
		Primary: s.Route.Writer, DataCenter: c.Policy.Server(s.Route.Writer).DataCenter,
		Epoch: s.Route.Epoch, Activity: v.Decision.Activity, Last: api.Last(c.Last),
		Observed: c.Observed,
	}
	if c.Paused.Lasts(s.TakenAt) {
		x.Row.Paused = c.Paused
	}
	if c.Intent != nil {
		x.Row.Epoch = max(x.Row.Epoch, c.Intent.Epoch)
	}
	if unplanned := xslices.Filter(v.Findings, func(f model.Finding) bool { return !f.IsPlanned }); len(unplanned) > 0 {
		x.Row.Findings = api.FindingCount{Priority: unplanned[0].Priority, Count: len(unplanned)}
	}
	for i := range s.Servers {
		in := &s.Servers[i]
		if in.Addr == s.Route.Writer || c.Policy.Server(in.Addr).Ignore {
			continue
		}
		x.Row.Replicas.Total++
		if src := in.State.Source(); in.Reach == topology.Up && src != nil && src.IO == topology.ThreadYes &&
			src.SQL == topology.ThreadYes {
			x.Row.Replicas.Running++
		}
	}
	for i := range s.Proxies {
		p := &s.Proxies[i]
		x.Row.Proxies.Total++
		epoch := x.Row.Epoch
		if c.Observed {
			epoch = 0 // Remora applies no routes
		}
		state, fault := stateOf(assessed, p, epoch), faultOf(p)
		if state == api.ProxyCurrent {
			x.Row.Proxies.Current++
		}
		if state == api.ProxyCurrent && fault == "" {
			continue
		}
		if x.Faulty == nil {
			x.Faulty = map[string]Proxy{}
		}
		x.Faulty[p.Node] = Proxy{state, fault}
	}
	return x
}

func faultOf(p *topology.Proxy) string {
	if p.Seen.IsZero() {
		return topology.SidecarSilent
	}
	return p.Fault()
}

func stateOf(c *assess.Cluster, p *topology.Proxy, epoch uint64) api.ProxyState {
	hasNoReport := p.Seen.IsZero() || p.Silent || p.LeaseExpired
	isUnreadable := p.Hung || p.ProcessEnded || p.CutoffMethod != ""
	switch {
	case hasNoReport || isUnreadable:
		return api.ProxyUnknown
	case p.Epoch < epoch && diagnosis.IsApplying(c, *p):
		return api.ProxyApplying
	case p.Epoch < epoch:
		return api.ProxyBehind
	default:
		return api.ProxyCurrent
	}
}

// Unexamined is what a leader knows about a cluster before its first examination.
var Unexamined = model.Examination{State: model.StateUnknown, Writes: model.Writes{
	Possible: model.WritesUnknown, Cause: "The leader was just elected and has not checked the cluster yet."}}

// unexamined is the overview of a cluster before the first examination of a term.
func unexamined(name string) Cluster {
	w := Unexamined.Writes
	x := Cluster{Answer: model.AvailabilityOf(name, w, "", nil)}
	x.Row = api.ClusterRow{Name: name, State: model.StateUnknown, Summary: "Not examined yet",
		Availability: api.ShortAvailability{Possible: w.Possible, Headline: x.Answer.Headline, Cause: w.Cause}}
	return x
}

// textAge is how old a text may be of which only the durations have changed.
const textAge = 10 * time.Second

// isSame reports whether there is no reason to send a newer overview.
func (e *entry) isSame(x *Cluster, now time.Time) bool {
	return reflect.DeepEqual(&e.Cluster, x) ||
		(now.Sub(e.at) < textAge && reflect.DeepEqual(withoutDurations(&e.Cluster), withoutDurations(x)))
}

func withoutDurations(x *Cluster) Cluster {
	c := *x
	for _, text := range []*string{&c.Answer.Cause, &c.Answer.Activity, &c.Row.Availability.Cause,
		&c.Row.Summary, &c.Row.Activity, &c.Row.Readiness.Message, &c.Answer.News} {
		*text = phrase.WithoutMeasurements(*text)
	}
	c.Answer.Actions = xslices.Map(c.Answer.Actions, func(a advice.Action) advice.Action {
		return advice.Action{Kind: a.Kind, Text: phrase.WithoutMeasurements(a.Text), Command: a.Command}
	})
	c.Answer.Warnings = xslices.Map(c.Answer.Warnings, phrase.WithoutMeasurements)
	return c
}
