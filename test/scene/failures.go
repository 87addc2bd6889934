package scene

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Kill simulates the death of servers: all sidecars get refused connections, and the replicas lose
// their source. The last reading stays.
func (b *Builder) Kill(names ...string) *Builder {
	for _, name := range names {
		b.Unreachable(name, "s1", "s2", "s3")
		for n := range b.Case.Snapshot.Servers {
			st := b.Case.Snapshot.Servers[n].State
			if st == nil {
				continue
			}
			for k := range st.Sources {
				if src := &st.Sources[k]; src.Addr == At(name) && src.IO == topology.ThreadYes {
					src.IO, src.Silence, src.IOError = topology.ThreadConnecting, nil, "error connecting to source"
					if src.Lag != nil && *src.Lag == 0 {
						src.Lag, src.LastLag = nil, &topology.PastLag{Age: topology.Duration(300 * time.Millisecond)}
					}
				}
			}
		}
	}
	return b
}

// Freeze simulates a server that does not respond: probes time out, and its replicas are still
// connected but get no heartbeats for d.
func (b *Builder) Freeze(name string, d time.Duration) *Builder {
	b.Unreachable(name, "s1", "s2", "s3")
	for n := range b.Case.Snapshot.Servers {
		for k := range b.Case.Snapshot.Servers[n].State.Sources {
			if src := &b.Case.Snapshot.Servers[n].State.Sources[k]; src.Addr == At(name) {
				src.Silence = new(topology.Duration(d))
			}
		}
	}
	return b
}

// Unreachable gives some sidecars a refused connection.
func (b *Builder) Unreachable(name string, observers ...string) *Builder {
	i := b.Inst(name)
	i.ReadAt = Noon.Add(-300 * time.Millisecond)
	for n := range i.Views {
		v := &i.Views[n]
		if slices.Contains(observers, v.Observer) {
			v.Reach, v.Failures, v.Error, v.At = topology.Refused, 1, "connection refused", Noon.Add(-100*time.Millisecond)
		}
	}
	merged := topology.Merge(Noon, []topology.Addr{i.Addr}, b.Case.Snapshot.Observers, i.Views,
		topology.MergeOptions{Fresh: b.Case.Policy.Detection.MaxAge, Timeouts: 2})
	i.Reach = merged[0].Reach
	return b
}

// Started sets how long ago a server was first read in this run. All probes are a moment old.
func (b *Builder) Started(name string, ago time.Duration) *Builder {
	i := b.Inst(name)
	i.State.Boot, i.State.ObservedUptime = cmp.Or(i.State.Boot, "1"), topology.Duration(ago)
	for n := range i.Views {
		i.Views[n].At = i.ReadAt.Add(-100 * time.Millisecond)
	}
	return b
}

// Pass advances the time. Readable servers stay readable.
func (b *Builder) Pass(d time.Duration) *Builder {
	s := &b.Case.Snapshot
	s.TakenAt = s.TakenAt.Add(d)
	for n := range s.Servers {
		i := &s.Servers[n]
		if i.Reach == topology.Up {
			i.ReadAt = i.ReadAt.Add(d)
			if i.State != nil {
				i.State.Uptime += topology.Duration(d)
			}
		}
		for k := range i.Views {
			i.Views[k].At = i.Views[k].At.Add(d)
		}
	}
	return b
}

// Restart simulates that servers restarted d ago. They keep only executed transactions, and their
// semi-sync is off.
func (b *Builder) Restart(d time.Duration, names ...string) *Builder {
	for _, name := range names {
		b.Change(name, func(st *topology.State) {
			st.Boot, st.Uptime = "2", topology.Duration(d)
			st.SemiSync = topology.SemiSync{}
			for n := range st.Sources {
				st.Sources[n].Received = st.Executed
			}
		})
	}
	return b
}

// ReadAgo sets the age of the last reading of a server.
func (b *Builder) ReadAgo(name string, d time.Duration) *Builder {
	b.Inst(name).ReadAt = b.Case.Snapshot.TakenAt.Add(-d)
	return b
}

// Forgotten removes the last reading of a server.
func (b *Builder) Forgotten(name string) *Builder {
	b.Inst(name).State, b.Inst(name).ReadAt = nil, time.Time{}
	return b
}

// Stuck makes a server refuse the probes of all sidecars with an error.
func (b *Builder) Stuck(name, text string) *Builder {
	i := b.Inst(name)
	i.Reach = topology.Stuck
	for n := range i.Views {
		i.Views[n].Reach, i.Views[n].Error = topology.Denied, text
		_, _ = fmt.Sscanf(text, "Error %d", &i.Views[n].Errno)
		i.Views[n].Cause = map[int]topology.CauseKind{1040: topology.CauseConnectionLimit,
			1203: topology.CauseConnectionLimit,
			1226: topology.CauseConnectionLimit, 1045: topology.CauseLoginRefused}[i.Views[n].Errno]
	}
	return b
}

// Returns makes a killed server answer again.
func (b *Builder) Returns(name string, opts ...Option) *Builder {
	i := b.Inst(name)
	i.Reach, i.ReadAt = topology.Up, b.Case.Snapshot.TakenAt
	for k := range i.Views {
		i.Views[k].Reach, i.Views[k].Failures, i.Views[k].Error = topology.Answered, 0, ""
	}
	for _, o := range opts {
		o(b, i)
	}
	return b
}

// Replaced simulates that all sidecars find another server at the address of a server.
func (b *Builder) Replaced(name string) *Builder {
	i := b.Inst(name)
	i.State, i.Reach = nil, topology.Down
	for n := range i.Views {
		i.Views[n].Reach, i.Views[n].Error = topology.Replaced,
			"that server also has server_id 77, but Remora expected 3"
	}
	return b
}

// ReturnsWith restarts a, read-only and with some of its transactions.
func (b *Builder) ReturnsWith(executed string) *Builder {
	return b.Restart(5*time.Second, "a").Change("a", func(st *topology.State) {
		st.Lost = st.Executed.SubtractCertain(gtid.MustParse(executed))
		st.ReadOnly, st.SuperReadOnly, st.Executed = true, true, gtid.MustParse(executed)
	})
}
