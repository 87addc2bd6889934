package scene

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Ledger changes the record of a server in the ledger.
func (b *Builder) Ledger(a topology.Addr, change func(*model.Record)) *Builder {
	b.Case.Records = b.Case.Records.With(a, change)
	return b
}

// EndRecovery adds an ended recovery to a case, as the ledger does.
func EndRecovery(c *model.Input, r *model.Recovery) {
	c.Last, c.Records = r, c.Records.AfterRecovery(r)
}

// RecordsAfter returns the records after the leader has committed what the readings show.
func RecordsAfter(c *model.Input) model.Records {
	list := c.Records
	for _, x := range assess.Of(c).ChangedRecords() {
		list = list.With(x.Addr, func(r *model.Record) { *r = x })
	}
	return list
}

// TaintsAfter returns the taints of [recordsAfter], and whether they have changed.
func TaintsAfter(c *model.Input) (list []model.Taint, changed bool) {
	list = RecordsAfter(c).Taints()
	return list, !reflect.DeepEqual(list, c.Records.Taints())
}

// Downtime gives a server a downtime of one hour.
func (b *Builder) Downtime(name string) *Builder {
	b.Case.Downtime = append(b.Case.Downtime,
		model.Downtime{Server: At(name), Until: Noon.Add(time.Hour), Reason: "disk", By: "ann"})
	return b
}

// Last adds an ended recovery.
func (b *Builder) Last(r *model.Recovery) *Builder { EndRecovery(&b.Case, r); return b }

// Measured adds the result of the heartbeats on a replica.
func (b *Builder) Measured(name string, lag time.Duration, missing uint64) *Builder {
	b.Case.Heartbeats.Primary = b.Case.Snapshot.Route.Writer
	b.Case.Heartbeats.Replicas = append(b.Case.Heartbeats.Replicas,
		model.ReplicaHeartbeat{Server: At(name), At: Noon, Lag: topology.Duration(lag), Missing: missing})
	return b
}

// Record saves the incomplete servers in the case, as the ledger does.
func (b *Builder) Record(t *testing.T, want ...string) *Builder {
	t.Helper()
	list, changed := TaintsAfter(&b.Case)
	b.Case.Records = b.Case.Records.WithTaints(list)
	var got []string
	for _, x := range list {
		if !x.IsEnded {
			got = append(got, x.Server.Host())
		}
	}
	if strings.Join(got, " ") != strings.Join(want, " ") {
		t.Errorf("recorded are %v, want %v", got, want)
	}
	if _, again := TaintsAfter(&b.Case); changed && again {
		t.Error("it is recorded again and again")
	}
	return b
}

// LogsStartAt sets the position up to which a server has purged its binary logs.
func LogsStartAt(name, position string) func(*model.Input) {
	return func(c *model.Input) {
		c.ServerTests = []model.ServerTest{{Server: At(name), At: Noon, Purged: gtid.MustParse(position)}}
	}
}

// Manual records what an operator has done with a replica.
func (b *Builder) Manual(name string, action model.MoveAction, source topology.Addr) *Builder {
	b.Ledger(At(name), func(r *model.Record) { r.Manual = model.ManualState{Action: action, Source: source} })
	return b
}

// Paused pauses the automation for the given time. With 0, the pause has no end.
func (b *Builder) Paused(until time.Duration) *Builder {
	b.Case.Paused = &model.Paused{By: "ann", Reason: "disks", At: Noon.Add(-time.Hour)}
	if until != 0 {
		b.Case.Paused.Until = Noon.Add(until)
	}
	return b
}

// Recorded stores in the case what the leader would record now.
func (b *Builder) Recorded() *Builder {
	b.Case.Claims, b.Case.Records = b.Assessed().NextClaims(), RecordsAfter(&b.Case)
	return b
}

// Rejoins adds an operation that clones a server. With an error text, the operation has failed.
func (b *Builder) Rejoins(name, err string) *Builder {
	op := model.Operation{ID: "main-op1", Order: model.Order{Kind: model.RejoinServer, Server: At(name)},
		State: model.OperationRunning, StartedAt: Noon.Add(-1e9), ChangedAt: Noon.Add(-1e9), Message: err,
		Progress: model.Progress{Activity: "clone"}}
	if err != "" {
		op.State = model.OperationFailed
	}
	b.Case.Operations = append(b.Case.Operations, op)
	return b
}

// Emptied simulates that a clone of a server has started and not ended.
func (b *Builder) Emptied(name string) *Builder {
	b.Ledger(At(name), func(r *model.Record) {
		r.Cloning = &model.Cloning{Donor: At("c"), Since: Noon.Add(-time.Hour)}
	})
	return b
}

// Noticed adds an active finding with its age.
func (b *Builder) Noticed(code model.Code, name string, ago time.Duration) *Builder {
	b.Case.ActiveFindings = append(b.Case.ActiveFindings,
		model.ActiveFinding{Code: code, Server: At(name), Since: Noon.Add(-ago)})
	return b
}

// Watched sets the age of the leader's term, and how long ago it last saw the writer writable; 0:
// never.
func (b *Builder) Watched(since, open time.Duration) *Builder {
	b.Case.ObservedWriter.Since = Noon.Add(-since)
	if open > 0 {
		b.Case.ObservedWriter.Writer, b.Case.ObservedWriter.Open = At("a"), Noon.Add(-open)
		a := b.Inst("a")
		now, then := *a, *a.State
		then.ReadOnly, then.SuperReadOnly = false, false
		if then.Uptime.D() < open {
			then.Boot = "1"
		}
		a.State, a.ReadAt = &then, Noon.Add(-open)
		*b.Recorded().Inst("a") = now
	}
	return b
}

// Rescued records that transactions of a server were saved to a file.
func (b *Builder) Rescued(name, set, note string) *Builder {
	b.Case.Rescued = append(b.Case.Rescued, model.SavedFile{Server: At(name), Set: gtid.MustParse(set), Node: "s1",
		File:         "/r/x.sql",
		Transactions: 5, Changes: 7, Note: note})
	return b
}

// WithEvents gives the latest saved transactions a file with their exact events.
func (b *Builder) WithEvents() *Builder {
	b.Case.Rescued[len(b.Case.Rescued)-1].File = "/r/x.binlog.sql"
	return b
}

// SavedAgo sets the age of the latest saved transactions.
func (b *Builder) SavedAgo(ago time.Duration) *Builder {
	b.Case.Rescued[len(b.Case.Rescued)-1].At = Noon.Add(-ago)
	return b
}

// Tested adds a new test result for a server.
func (b *Builder) Tested(name string, found model.ServerTest) *Builder {
	found.Server, found.At = At(name), Noon
	b.Case.ServerTests = append(b.Case.ServerTests, found)
	return b
}

// After simulates a failover that ended d ago.
func (b *Builder) After(d time.Duration) *Builder {
	EndRecovery(&b.Case, &model.Recovery{Intent: model.Intent{ID: "main-5", Kind: model.KindFailover,
		From: At("z"),
		To:   At("a")}, Outcome: model.Succeeded,
		To: At("a"), EndedAt: Noon.Add(-d)})
	return b
}
