package ledger

import (
	"fmt"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// command returns a new random command and -1, or a repeated command and its position in the log.
func (p *randomLog) command(index uint64) (cmd Command, repeated int) {
	if len(p.log) > 0 && rapid.IntRange(0, 7).Draw(p.t, "repeat") == 0 {
		i := rapid.IntRange(0, len(p.log)-1).Draw(p.t, "which")
		return p.log[i].cmd, i
	}
	at := epochZero.Add(time.Duration(rapid.IntRange(-30, 120).Draw(p.t, "clock")) * time.Second)
	ops := []func() any{
		p.setRoute, p.begin, p.begin, p.decline, p.recordHook, p.noteHookRun, p.retarget, p.anchor, p.pause, p.abort,
		p.commitRoute, p.reverse,
		p.commitRoute, p.conclude, p.conclude, p.acknowledge,
		func() any { return &Discover{Cluster: p.cluster(), Addrs: []topology.Addr{p.addr(), p.addr()}} },
		func() any {
			return &Discover{Cluster: p.pick("other", "observed"), Addrs: []topology.Addr{a, b}, Observe: true}
		},
		func() any {
			cluster := p.pick("main", "other", "observed")
			return &Manage{Cluster: cluster, Expect: p.expect(cluster)}
		},
		func() any {
			cluster := p.pick("main", "other", "observed")
			return &Release{Cluster: cluster, Expect: p.expect(cluster)}
		},
		func() any {
			cluster := p.cluster()
			return &Settle{Cluster: cluster, Epoch: p.expect(cluster)}
		},
		func() any {
			return &RecordOverride{Cluster: p.cluster(), Override: topology.Override{Node: p.pick("n1", "n2"),
				Mode: topology.Fenced, At: at}}
		},
		func() any {
			return &SetSite{Cluster: p.cluster(), Site: model.Site{State: model.SiteActive,
				Version: rapid.Uint64Range(0, 1).Draw(p.t, "version")}}
		},
		func() any { return &Forget{Cluster: p.cluster(), Addr: p.addr()} },
		func() any {
			return &RegisterNode{Node: Node{Name: p.pick("n1", "n2"), Proxy: rapid.Bool().Draw(p.t, "proxy")},
				Epoch: rapid.SampledFrom([]uint64{0, 0, 20, 1000}).Draw(p.t, "acknowledged")}
		},
		func() any { return &ForgetNode{Name: p.pick("n1", "n2")} },
		func() any {
			return &SetDowntime{Cluster: p.cluster(),
				Downtime: model.Downtime{Server: mostly(p, a, p.addr), Until: epochZero.Add(time.Minute)}}
		},
		func() any {
			return &RecordSaved{Cluster: p.cluster(),
				Rescued: model.SavedFile{Server: p.addr(), Set: gtid.MustParse("0-1-5"), Node: "n1", File: "/f"}}
		},
		func() any { return &EndDowntime{Cluster: p.cluster(), Server: mostly(p, a, p.addr)} },
		func() any { return &ExpireSaved{Cluster: p.cluster(), Files: []string{"/f"}} },
		p.clone,
		func() any {
			action := model.MoveAction(p.pick("stop", "start", "detach"))
			return beginMoves(p.cluster(), "m", model.Move{Server: p.addr(), Action: action})
		},
		func() any { return &BeginOperation{Operation: p.operation()} },
		func() any {
			op := p.operation()
			op.ID, op.Version = op.Cluster+"-op1", 1
			return &UpdateOperation{model.OperationChange{Operation: op, Undrain: p.addr(),
				Drain: &model.Downtime{Server: p.addr(), Operation: op.ID}}}
		},
		func() any { return &ConfirmData{Cluster: p.cluster(), Server: p.addr()} },
		func() any { return &EndManual{Cluster: p.cluster(), Servers: []topology.Addr{p.addr()}} },
		func() any {
			return &SetProperties{Cluster: p.cluster(), Server: p.addr(), Tags: map[string]string{p.pick("a", "b"): "1"},
				Untag: []string{p.pick("a", "c")}}
		},
		func() any {
			cluster, addr := p.cluster(), p.addr()
			r := p.s.Clusters[cluster].Records.Of(addr)
			r.Taints = []model.Taint{{Server: addr, Primary: p.addr(), Reason: model.HistoryShortened}}
			r.Doubts = model.Doubts{{Kind: model.DoubtDataError}}
			return &UpdateRecords{Cluster: cluster, Records: []model.Record{r}}
		},
		func() any {
			return &NoteChange{Cluster: p.cluster(), Server: p.addr(),
				Change: model.Change{Stops: model.Threads{Receiver: true}}}
		},
		func() any { return &MayAcknowledge{Cluster: p.cluster(), Server: p.addr()} },
		func() any {
			cluster, x := p.cluster(), model.Comparison{Server: p.addr(), IsComplete: true}
			if last := p.s.Clusters[cluster].Last(); last != nil {
				x.Recovery, x.Server = last.Intent.ID, last.Intent.From
			}
			return &CorrectLoss{Cluster: cluster, Comparison: x}
		},
		func() any { return &AddToken{Token: token(p.pick("t1", "t2", "t3"))} },
		func() any {
			return &Identify{Cluster: p.cluster(), Servers: []model.Record{identified(p.addr(), 1, p.addr()),
				identified(p.addr(), 2)}}
		},
		func() any {
			return &Pause{Cluster: p.pick("", "main"), Paused: model.Paused{By: "ann",
				Until: epochZero.Add(time.Duration(rapid.IntRange(0, 1).Draw(p.t, "until")) * time.Hour)}}
		},
		func() any { return &Resume{Cluster: p.pick("", "main")} },
		func() any { return &RevokeToken{Name: p.pick("t1", "t2", "t3")} },
		func() any { return trusting(p.addr(), p.pick("AA", "BB")) },
		func() any { return &Distrust{Server: p.addr(), Fingerprint: p.pick("", "AA")} },
		p.recordEvents,
		func() any { return &Expire{} },
	}
	if rapid.Bool().Draw(p.t, "leads to a recovery") {
		ops = p.towardsRecovery()
	}
	op := rapid.SampledFrom(ops).Draw(p.t, "op")()
	return command(fmt.Sprintf("c%d", index), at, op), -1
}

// towardsRecovery returns the commands that start or continue a recovery of the cluster main.
// Without this preference, few logs would contain one.
func (p *randomLog) towardsRecovery() []func() any {
	switch cl := p.s.Clusters["main"]; {
	case len(cl.Servers) < 3:
		return []func() any{func() any { return &Discover{Cluster: "main", Addrs: []topology.Addr{a, b, c}} }}
	case cl.Route.Writer == "":
		return []func() any{func() any { return &SetRoute{Cluster: "main", Writer: a} }}
	case cl.Intent == nil:
		return []func() any{p.begin}
	}
	return []func() any{p.abort, p.reverse, p.pause, p.anchor, p.retarget, p.commitRoute, p.conclude}
}

func (p *randomLog) recordEvents() any {
	f := []Finding{{Cluster: p.cluster(), Code: "DeadMaster", Server: p.addr(), Message: "It is dead.", At: epochZero}}
	r := &RecordEvents{Delivered: map[string]uint64{p.pick("w1", "w2"): rapid.Uint64Range(0, 9).Draw(p.t, "delivered")}}
	if rapid.Bool().Draw(p.t, "appeared") {
		r.Appeared, r.Events = f, []event.Event{{Kind: event.LeaderChanged, Message: "n1 leads."}}
	} else {
		r.Cleared = f
	}
	return r
}

// clone ends an open clone if there is one. Otherwise few commands would be accepted, because a
// server cannot be promoted during its clone.
func (p *randomLog) clone() any {
	cluster := p.cluster()
	if list := clonings(p.s.Clusters[cluster]); len(list) > 0 {
		return &EndClone{Cluster: cluster, Server: mostly(p, list[0], p.addr)}
	}
	return &BeginClone{Cluster: cluster, Server: p.addr(), Cloning: model.Cloning{Donor: a}}
}

func (p *randomLog) pick(values ...string) string { return rapid.SampledFrom(values).Draw(p.t, "name") }

func (p *randomLog) cluster() string { return p.pick("main", "main", "other") }

func (p *randomLog) addr() topology.Addr {
	return rapid.SampledFrom([]topology.Addr{a, b, c, x}).Draw(p.t, "addr")
}

// mostly returns the valid value in three of four cases.
func mostly[T any](p *randomLog, sensible T, other func() T) T {
	if rapid.IntRange(0, 3).Draw(p.t, "sensible") > 0 {
		return sensible
	}
	return other()
}

func (p *randomLog) expect(cluster string) uint64 {
	return mostly(p, p.s.Clusters[cluster].Route.Epoch, func() uint64 {
		return uint64(rapid.IntRange(0, 20).Draw(p.t, "expect"))
	})
}

func (p *randomLog) assignment() []topology.Reader {
	var list []topology.Reader
	for range rapid.IntRange(0, 2).Draw(p.t, "readers") {
		list = append(list, topology.Reader{Addr: p.addr(), Weight: rapid.IntRange(0, 5).Draw(p.t, "weight")})
	}
	return list
}

func (p *randomLog) intentID(cluster string) string {
	id := "none"
	if i := p.s.Clusters[cluster].Intent; i != nil {
		id = i.ID
	}
	return mostly(p, id, func() string { return p.pick("i1", "i2", "i3") })
}

func (p *randomLog) setRoute() any {
	cluster := p.cluster()
	return &SetRoute{Cluster: cluster, Expect: p.expect(cluster),
		Writer: mostly(p, p.s.Clusters[cluster].Route.Writer, p.addr), Readers: p.assignment(),
		Replication: []topology.ListedServer{{Addr: p.addr()}, {Addr: p.addr()}}}
}

func (p *randomLog) begin() any {
	cluster := p.cluster()
	from := mostly(p, p.s.Clusters[cluster].Route.Writer, p.addr)
	kind := model.Kind(p.pick(string(model.KindFailover), string(model.KindSwitchover)))
	id := p.pick("i1", "i2", "i3", fmt.Sprintf("i%d", p.s.Index), fmt.Sprintf("j%d", p.s.Index))
	var regroup []topology.Addr
	if rapid.Bool().Draw(p.t, "regroup") {
		regroup = []topology.Addr{p.addr()}
	}
	return &Begin{Expect: p.expect(cluster), Intent: model.Intent{
		ID: id, Cluster: cluster, Kind: kind, From: from, To: p.addr(),
		Course:  model.Course{Regroup: regroup},
		Failure: model.Failure{Evidence: []string{"seen"}},
	}}
}

func (p *randomLog) decline() any {
	b := p.begin().(*Begin)
	b.Intent.By = p.pick("", "ann")
	return &Decline{Intent: b.Intent, Error: "a hook stopped it", Hooks: []model.HookResult{p.hook()},
		PendingHooks: policy.OnFailure, Replaces: p.pick("", "i1", "i2")}
}

func (p *randomLog) recordHook() any {
	cluster := p.cluster()
	h := p.hook()
	return &RecordHook{Cluster: cluster, RecoveryID: p.intentID(cluster), Result: &h, Done: rapid.Bool().Draw(p.t, "done")}
}

func (p *randomLog) noteHookRun() any {
	return &NoteHookRun{Cluster: p.cluster(), Run: HookRun{Node: p.pick("n1", "n2"), Digest: "1f",
		Error: p.pick("", "failed")}}
}

func (p *randomLog) hook() model.HookResult {
	point := rapid.SampledFrom(policy.HookPoints).Draw(p.t, "point")
	return model.HookResult{Hook: point, Number: rapid.IntRange(1, 2).Draw(p.t, "number"), Output: "said"}
}

func (p *randomLog) retarget() any {
	cluster := p.cluster()
	return &Retarget{Cluster: cluster, IntentID: p.intentID(cluster), To: p.addr()}
}

func (p *randomLog) anchor() any {
	cluster := p.cluster()
	at := topology.Coordinates{File: "binlog.000001", Pos: uint64(rapid.IntRange(0, 2).Draw(p.t, "pos"))}
	return &Anchor{Cluster: cluster, IntentID: p.intentID(cluster),
		Anchor: model.Anchor{Target: p.target(cluster), Source: at, At: at}}
}

func (p *randomLog) pause() any {
	cluster := p.cluster()
	return &HoldWrites{Cluster: cluster, IntentID: p.intentID(cluster)}
}

func (p *randomLog) reverse() any {
	cluster := p.cluster()
	if state := p.pick("", "started", "started", "abandoned"); state != "" {
		return &Reopen{Cluster: cluster, IntentID: p.intentID(cluster), State: model.Reopening(state)}
	}
	return &Cancel{Cluster: cluster, IntentID: p.intentID(cluster), By: "ann"}
}

func (p *randomLog) abort() any {
	cluster := p.cluster()
	return &Abort{Cluster: cluster, IntentID: p.intentID(cluster), Reason: "a step failed"}
}

func (p *randomLog) target(cluster string) topology.Addr {
	if i := p.s.Clusters[cluster].Intent; i != nil {
		return mostly(p, i.To, p.addr)
	}
	return p.addr()
}

func (p *randomLog) commitRoute() any {
	cluster := p.cluster()
	return &CommitRoute{Cluster: cluster, IntentID: p.intentID(cluster), Writer: p.target(cluster),
		Readers: p.assignment(), Steps: []model.StepResult{{Node: "n1"}}}
}

func (p *randomLog) conclude() any {
	cluster := p.cluster()
	outcome := model.Outcome(p.pick(string(model.Succeeded), string(model.RolledBack)))
	return &Conclude{Cluster: cluster, IntentID: p.intentID(cluster), Outcome: outcome,
		Lost: []model.LostPart{{Message: "one"}}}
}

func (p *randomLog) acknowledge() any {
	return &Acknowledge{Cluster: p.cluster(), RecoveryID: p.pick("", "i1", "i2"), Ack: model.Acknowledgement{By: "ann"}}
}

func clonings(c Cluster) (list []topology.Addr) {
	for _, r := range c.Records {
		if r.Cloning != nil {
			list = append(list, r.Addr)
		}
	}
	return list
}

func (p *randomLog) operation() model.Operation {
	order := model.Order{Kind: model.OperationKind(p.pick("add", "drain", "rolling_restart")), Server: p.addr(),
		Clone: true}
	return model.Operation{Cluster: p.cluster(), Request: p.pick("r1", "r2"), Order: order,
		State: model.OperationState(p.pick("running", "running", "failed")),
		Tasks: []model.Task{{Server: order.Server, Phase: model.PhaseWaiting}}}
}
