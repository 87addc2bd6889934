package fleet_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// changeReader reads the binary log as the documentation advises: it tracks GTIDs, and connects
// again after each error.
type changeReader struct {
	position gomysql.GTIDSet
	rows     sync.Map // has a key for each published row
}

// read publishes the transactions of a server until an error.
func (r *changeReader) read(ctx context.Context, s *lab.Server) error {
	syncer := replication.NewBinlogSyncer(replication.BinlogSyncerConfig{ServerID: 900, Flavor: string(s.Flavor()), Host: s.Host,
		Port: uint16(s.Port), User: "cdc", Password: "cdc-secret", DisableRetrySync: true, Logger: slog.New(slog.DiscardHandler)})
	defer syncer.Close()
	stream, err := syncer.StartSyncGTID(r.position.Clone())
	for err == nil {
		var event *replication.BinlogEvent
		if event, err = stream.GetEvent(ctx); err != nil {
			break
		}
		switch e := event.Event.(type) {
		case *replication.RowsEvent:
			for _, row := range e.Rows {
				r.rows.Store(fmt.Sprint(string(e.Table.Table), row), true)
			}
		case *replication.XIDEvent:
			r.position = e.GSet.Clone()
		}
	}
	return err
}

// After the failover the reader uses the new primary. After the switch back it uses the old one,
// which has reverted its last commits meanwhile.
func TestAReaderOfTheBinaryLogGetsEachConfirmedRowThroughAFailoverAndASwitchBack(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, load := start(t, fleet.Options{Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true, Resumes: true}}},
		forSwitchover(lab.LoadOptions{Writers: 4, Pace: 10 * time.Millisecond}))
	first := f.DB.Primary()
	must(t, first.Exec(ctx, "CREATE USER cdc IDENTIFIED BY 'cdc-secret'", "GRANT REPLICATION SLAVE ON *.* TO cdc"))
	must(t, f.CaughtUp(ctx))
	position, err := first.Position(ctx)
	must(t, err)
	began, reader := time.Now(), &changeReader{}
	reader.position, err = gomysql.ParseGTIDSet(string(first.Flavor()), position)
	must(t, err)
	follow := func(s *lab.Server) (stop func()) {
		reading, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		running.Go(func() {
			for ; reading.Err() == nil; async.Sleep(reading, 100*time.Millisecond) {
				t.Logf("reading from %s: %v", s.Name, reader.read(reading, s))
			}
		})
		return sync.OnceFunc(func() { cancel(); running.Wait() })
	}

	source := f.DB.Servers[1]
	if first.Flavor() == lab.MySQL { // it also serves a reader that has transactions which the failover loses
		source = first
	}
	stop := follow(source)
	defer stop()
	r, err := f.ApplyFault(ctx, load, "kill", (*lab.Server).Kill, nil)
	must(t, err)
	stop()
	stop = follow(r.To)
	defer stop()
	must(t, first.Start(ctx))
	eventually(t, ctx, "the switch back", func() (bool, string) {
		out := remora(t, ctx, f, "", "switchover", fleet.Cluster, "--to", first.Addr)
		return out.code == 0, out.stdout + out.stderr
	})
	stop()
	defer follow(first)()
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	nothingLost(t, ctx, f, load)
	eventually(t, ctx, "each confirmed row", func() (bool, string) {
		for _, w := range load.Acked() {
			_, isPublished := reader.rows.Load(fmt.Sprint("writes", []any{w.Writer, w.Seq}))
			if !isPublished && w.At.After(began.Add(time.Second)) {
				return false, w.String()
			}
		}
		return true, ""
	})
}
