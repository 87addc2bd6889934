package scene

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// UUID returns the server_uuid of a server of the builder.
func UUID(name string) string {
	return strings.Repeat(name, 8) + "-0000-0000-0000-000000000000"
}

// MySQLHistories changes all servers to MySQL, and sets their executed transactions, such as
// "a:1-100,b:5". Replicas have received the same transactions.
func (b *Builder) MySQLHistories(executed map[string]string) *Builder {
	for n := range b.Case.Snapshot.Servers {
		st := b.Case.Snapshot.Servers[n].State
		name := b.Case.Snapshot.Servers[n].Addr.Host()
		st.Flavor, st.Version, st.ServerUUID, st.SuperReadOnly = "mysql", "8.4.0", UUID(name), st.ReadOnly
		st.Executed = histories(executed[name])
		for k := range st.Sources {
			st.Sources[k].Received = st.Executed
		}
	}
	return b
}

func histories(text string) gtid.Set {
	var entries []string
	for entry := range strings.SplitSeq(text, ",") {
		entries = append(entries, UUID(entry[:1])+entry[1:])
	}
	return gtid.MustParse(strings.Join(entries, ","))
}

// Purge sets the purged transactions of a MySQL server.
func (b *Builder) Purge(name, set string) *Builder {
	b.Inst(name).State.Purged = histories(set)
	return b
}

// GTIDControl sets the level of GTID control in the policy.
func (b *Builder) GTIDControl(level policy.GTIDControl) *Builder {
	return b.Policy(func(p *policy.Policy) { p.GTID = level })
}

// LogEnd is the end of the binary log of a. The logs of all other servers end at 5.
var LogEnd = Position(100)

// Position returns a position in the binary log of a.
func Position(pos uint64) topology.Coordinates {
	return topology.Coordinates{File: "binlog.000007", Pos: pos}
}

// ByPosition disables GTID positioning. Replicas without another position have applied the complete
// log of their source.
func (b *Builder) ByPosition() *Builder {
	for n := range b.Case.Snapshot.Servers {
		st := b.Case.Snapshot.Servers[n].State
		st.Flavor, st.GTIDMode, st.Version, st.Executed = "mysql", "OFF", "9.7.0", gtid.Set{}
		st.SuperReadOnly, st.ServerUUID = st.ReadOnly, fmt.Sprintf("uuid-%d", st.ServerID)
		for k := range st.Sources {
			src := &st.Sources[k]
			src.GTID, src.Received = false, gtid.Set{}
			if src.ReadTo.IsZero() {
				src.ReadTo, src.AppliedTo = LogEnd, LogEnd
			}
		}
	}
	return b
}

// AtPosition sets the positions in the source's log up to which a replica has received and applied
// it.
func AtPosition(read, applied uint64) Option {
	return func(_ *Builder, i *topology.Server) {
		Source(i).ReadTo, Source(i).AppliedTo = Position(read), Position(applied)
	}
}
