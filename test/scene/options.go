package scene

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Option changes a server before the builder adds it.
type Option func(*Builder, *topology.Server)

// Source returns the first replication channel of a server.
func Source(i *topology.Server) *topology.Source { return &i.State.Sources[0] }

// Lag sets the lag of a replica.
func Lag(d time.Duration) Option {
	return func(_ *Builder, i *topology.Server) { Source(i).Lag = new(topology.Duration(d)) }
}

// LastLag returns a replica that reports no lag now, but reported one before.
func LastLag(d, ago time.Duration) Option {
	return func(_ *Builder, i *topology.Server) {
		Source(i).Lag, Source(i).LastLag = nil, &topology.PastLag{Lag: topology.Duration(d), Age: topology.Duration(ago)}
	}
}

// NoLag returns a replica that has never reported a lag.
func NoLag() Option {
	return func(_ *Builder, i *topology.Server) { Source(i).Lag = nil }
}

// Delay sets the configured delay of a replica.
func Delay(d time.Duration) Option {
	return func(_ *Builder, i *topology.Server) { Source(i).Delay = topology.Duration(d) }
}

// Threads sets the states of the replication threads.
func Threads(io, sql topology.Thread) Option {
	return func(_ *Builder, i *topology.Server) { Source(i).IO, Source(i).SQL = io, sql }
}

// Untried marks a replica that has never connected to its source.
func Untried() Option {
	return func(_ *Builder, i *topology.Server) { Source(i).NeverConnected = true }
}

// SQLError stops the applier with an error.
func SQLError(text string) Option {
	return func(_ *Builder, i *topology.Server) {
		Source(i).SQL, Source(i).SQLError, Source(i).Lag = topology.ThreadNo, text, nil
	}
}

// Has sets the received and the executed transactions of a replica.
func Has(received, executed string) Option {
	return func(_ *Builder, i *topology.Server) {
		i.State.Executed = gtid.MustParse(executed)
		if len(i.State.Sources) > 0 {
			Source(i).Received = gtid.MustParse(received)
		}
	}
}

// Under sets the source of a replica.
func Under(name string) Option {
	return func(_ *Builder, i *topology.Server) { Source(i).Addr = At(name) }
}

// With changes the reading of a server.
func With(change func(*topology.State)) Option {
	return func(_ *Builder, i *topology.Server) { change(i.State) }
}

// Version sets the version of a server.
func Version(v string) Option { return With(func(st *topology.State) { st.Version = v }) }

// Writable turns read_only off.
func Writable() Option { return With(func(st *topology.State) { st.ReadOnly = false }) }

// Silent sets how long a replica has received nothing.
func Silent(d time.Duration) Option {
	return func(_ *Builder, i *topology.Server) { Source(i).Silence = new(topology.Duration(d)) }
}

// Beats sets the heartbeat period of a replica.
func Beats(every time.Duration) Option {
	return func(_ *Builder, i *topology.Server) { Source(i).HeartbeatPeriod = topology.Duration(every) }
}

// Logs sets the binlog format.
func Logs(format string) Option {
	return With(func(st *topology.State) { st.BinlogFormat = format })
}

// Gone returns a server that is unreadable but does not count as dead.
func Gone() Option {
	return func(_ *Builder, i *topology.Server) { i.Reach, i.ReadAt = topology.Unclear, Noon.Add(-time.Minute) }
}

// Feeds makes a server the replica of a server.
func Feeds(source string) Option {
	return With(func(st *topology.State) {
		st.Sources = []topology.Source{{Addr: At(source), IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true}}
	})
}

// Executed sets the executed and the received transactions.
func Executed(set string) func(*topology.State) {
	return func(st *topology.State) {
		st.Executed = gtid.MustParse(set)
		for n := range st.Sources {
			st.Sources[n].Received = st.Executed
		}
	}
}

// RestartedWithout simulates a restart after which a server has only the given transactions.
func RestartedWithout(executed string) func(*topology.State) {
	return func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse(executed)
	}
}

// StopBoth stops both replication threads of all channels.
func StopBoth(st *topology.State, _ model.Step) {
	for n := range st.Sources {
		st.Sources[n].IO, st.Sources[n].SQL = topology.ThreadNo, topology.ThreadNo
	}
}

// AlsoFrom adds a second source outside of the cluster.
func AlsoFrom(name string) Option {
	return With(func(st *topology.State) {
		zero := topology.Duration(0)
		st.Sources = append(st.Sources, topology.Source{
			Channel: "billing", Addr: At(name), IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true,
			Received: gtid.MustParse("7-9-30"), Lag: &zero, HeartbeatPeriod: st.Sources[0].HeartbeatPeriod, Silence: &zero,
		})
		st.Executed = st.Executed.Union(gtid.MustParse("7-9-30"))
	})
}

// DrainedByOperator gives a server the downtime of a drain operation.
func DrainedByOperator() Option {
	return func(b *Builder, i *topology.Server) {
		b.Case.Downtime = append(b.Case.Downtime, model.Downtime{Server: i.Addr, Operation: "main-op1"})
	}
}

// FailedBy stops the threads with these errors. With 0 a thread is running, with -1 it was stopped
// without an error.
func FailedBy(io, sql int) Option {
	return func(_ *Builder, i *topology.Server) {
		src := Source(i)
		if io != 0 {
			src.IO = topology.ThreadNo
		}
		if sql != 0 {
			src.SQL, src.Lag = topology.ThreadNo, nil
		}
		if io > 0 {
			src.IOErrno, src.IOError = io, "what the IO thread said"
		}
		if sql > 0 {
			src.SQLErrno, src.SQLError = sql, "what the SQL thread said"
		}
	}
}

// Listing sets the replicas that are connected to a server.
func Listing(unnamed int, names ...string) Option {
	return With(func(st *topology.State) { st.Replicas, st.UnnamedReplicas = xslices.Map(names, At), unnamed })
}

// These options limit what a server can do as the primary.
var (
	Offline          = With(func(st *topology.State) { st.OfflineMode = true })
	TxReadOnly       = With(func(st *topology.State) { st.TxReadOnly = true })
	NoFreeConnection = With(func(st *topology.State) { st.Connections, st.MaxConnections = 100, 100 })
	BinlogFilter     = With(func(st *topology.State) { st.BinlogFilters = "binlog_ignore_db=shop" })
)

// Applies lets a replica have a backlog of at most 100 transactions, and a measured rate.
func Applies(backlog int, perSecond float64) Option {
	return func(b *Builder, i *topology.Server) {
		Has("0-1-100", fmt.Sprint("0-1-", 100-backlog))(b, i)
		i.State.Applier = topology.Applier{BehindFor: topology.Duration(time.Minute), ApplyRate: perSecond, ReceiveRate: 5}
	}
}
