package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// This file decides which events and recoveries belong to an incident.

// others returns the other recoveries of the cluster.
func (in *Incident) others() []model.Recovery {
	own := &in.Recovery.Intent
	return xslices.Filter(in.History, func(r model.Recovery) bool {
		return r.Intent.Cluster == own.Cluster && r.Intent.ID != own.ID
	})
}

// earlier returns the recoveries before the incident, the newest first.
func (in *Incident) earlier() []model.Recovery {
	at := in.Recovery.Intent.At
	list := xslices.Filter(in.others(), func(r model.Recovery) bool {
		return r.Intent.At.Before(at) && at.Sub(r.Intent.At) <= lookBack
	})
	slices.SortFunc(list, func(a, b model.Recovery) int { return b.Intent.At.Compare(a.Intent.At) })
	return list
}

func (in *Incident) describeEarlier(r model.Recovery) string {
	i := &r.Intent
	return fmt.Sprintf("%s, %s earlier at %s UTC: %s of %s%s, %s. Reason: %s.", i.ID,
		phrase.Duration(in.Recovery.Intent.At.Sub(i.At)), i.At.UTC().Format(time.DateTime), i.Title(), i.From,
		phrase.When(r.Outcome.HasPromoted(), " to %s", r.To), r.Outcome, i.Reason)
}

// start returns the first sign of an incident: the stop of the writes, or the finding that caused
// the recovery. It ignores findings before `notBefore`.
func (in *Incident) start(r *model.Recovery, notBefore time.Time) time.Time {
	i, start := &r.Intent, r.Intent.At
	if w := r.Interruption(); w != nil && w.From.Before(start) {
		start = w.From
	}
	for _, x := range slices.Backward(in.Events) {
		isCause := x.Kind == event.FindingAppeared && x.Code == i.Code && x.Cluster == i.Cluster
		isInTime := x.At.After(notBefore) && !x.At.After(i.At)
		if isCause && isInTime && x.Server == i.From {
			return slices.MinFunc([]time.Time{start, x.At}, time.Time.Compare)
		}
	}
	return start
}

// period returns the times between which other events belong to the report. They never reach into
// another recovery.
func (in *Incident) period() (from, to time.Time) {
	at := in.Recovery.Intent.At
	end := cmp.Or(in.Recovery.EndedAt, at)
	from, to = at.Add(-around), end.Add(around)
	for _, r := range in.others() {
		if ended := cmp.Or(r.EndedAt, r.Intent.At); r.Intent.At.Before(at) && ended.After(from) {
			from = ended
		}
		if next := in.start(&r, end); r.Intent.At.After(at) && next.Before(to) {
			to = next
		}
	}
	return from, slices.MaxFunc([]time.Time{to, end}, time.Time.Compare)
}

// addEntries sets the timeline, what happened before it, and what people did during it.
func (in *Incident) addEntries(out *Report) {
	i := &in.Recovery.Intent
	from, to := in.period()
	start := in.start(&in.Recovery, from)
	out.Timeline = in.ownEntries()
	for _, x := range in.Events {
		isOperatorsAction := x.Recovery == i.ID && x.By != "" // the record of the recovery has its other events
		isNear := (x.Cluster == i.Cluster || x.Cluster == "") && x.At.After(from) && x.At.Before(to)
		if !isOperatorsAction && (!isNear || x.Recovery != "") {
			continue
		}
		e := Entry{At: x.At, Text: x.Message + phrase.When(x.By != "", " By %s.", x.By)}
		switch {
		case x.At.Before(start) && !isOperatorsAction:
			out.Before = append(out.Before, e)
		case x.By != "":
			out.Manual = append(out.Manual, e)
			fallthrough
		default:
			out.Timeline = append(out.Timeline, e)
		}
	}
	for _, entries := range [][]Entry{out.Timeline, out.Before, out.Manual} {
		slices.SortStableFunc(entries, func(a, b Entry) int { return a.At.Compare(b.At) })
	}
}
