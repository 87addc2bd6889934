package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
	"github.com/remora-ha/remora/test/workload"
)

var errLeaderDied = errors.New("the leader has died")

// interruptedRevert repeats a revert with one new leader after the other. The first dies before its
// first statement, the next one after it, and so on. The count begins again with each phase.
type interruptedRevert struct {
	t      *testing.T
	server *lab.Server
	set    gtid.Set
	// crashes says from which phase on the server dies too.
	crashes revertPhase
	// record stands for the ledger.
	record model.Record
	// deaths replaces that order. It has the number of statements that each leader may send.
	deaths []int

	hasSplitReset bool
	interruptions []revertPhase
}

type revertPhase int

const (
	beforeCommit revertPhase = iota
	beforeProof
	afterProof
	never
)

func (x *interruptedRevert) phase() revertPhase {
	switch {
	case x.record.Revert != nil:
		return afterProof
	case look(x.t, x.server).HasUnprovedRevert:
		return beforeProof
	}
	return beforeCommit
}

// run returns the result of the first attempt that is not interrupted.
func (x *interruptedRevert) run() error {
	phase := beforeCommit
	for allowed := 0; ; allowed++ {
		if x.deaths != nil {
			allowed = x.deaths[min(len(x.interruptions), len(x.deaths)-1)]
		}
		isInterrupted, err := x.attempt(allowed)
		if !isInterrupted {
			return err
		}
		must(x.t, x.server.SetWritable(testContext(x.t), false)) // a repair does that
		now := x.phase()
		x.interruptions = append(x.interruptions, now)
		if now != phase {
			phase, allowed = now, -1
		} else if phase == afterProof && allowed == 1 && !x.hasSplitReset {
			x.splitReset()
		}
	}
}

// attempt lets a leader send some statements and announcements.
func (x *interruptedRevert) attempt(allowed int) (isInterrupted bool, err error) {
	isLate := x.phase() >= x.crashes
	next := func(context.Context) error {
		if allowed--; allowed == -1 {
			x.die(isLate)
		}
		if allowed < 0 {
			return errLeaderDied
		}
		return nil
	}
	leader := quietServers(x.t)
	defer leader.Close()
	leader.Confirm = next
	request := RevertRequest{Server: addr(x.server), Set: x.set, Earlier: x.record.Revert,
		Progress: func(int, int) { _ = next(x.t.Context()) }} // the next statement fails
	request.Announce = func(change model.Change) error {
		err := next(x.t.Context())
		if err == nil {
			x.record.Note(change, time.Now())
		}
		return err
	}
	_, err = leader.Revert(testContext(x.t), request)
	return allowed < 0, err
}

// die ends the sessions of the leader, or the whole server.
func (x *interruptedRevert) die(withServer bool) {
	ctx := testContext(x.t)
	if withServer {
		must(x.t, x.server.Kill())
		must(x.t, x.server.Start(ctx))
		return
	}
	row, err := x.server.Row(ctx, "SELECT GROUP_CONCAT(ID) AS ids FROM information_schema.PROCESSLIST WHERE USER = '"+
		lab.RemoraUser.Name+"'")
	must(x.t, err)
	for id := range strings.SplitSeq(row["ids"], ",") {
		_ = x.server.Exec(ctx, "KILL "+id) // it may have ended
	}
}

// splitReset sends only the first of the two statements that are in one request.
func (x *interruptedRevert) splitReset() {
	x.hasSplitReset = true
	must(x.t, x.server.Exec(testContext(x.t), since82(x.t, x.server, "RESET MASTER", "RESET BINARY LOGS AND GTIDS")))
	x.die(x.crashes != never)
	must(x.t, x.server.SetWritable(testContext(x.t), false))
}

// checkInterrupted reverts generated cases from the seed REMORA_SEED on.
func checkInterrupted(t *testing.T, count int, plan func(seed uint64) *interruptedRevert) {
	runParallel(t)
	s := newCaseServer(t, lab.ForTest(t, lab.Options{}), "old")
	mayRescue(t, s.Server, true)
	kind := workload.Server{MariaDB: s.Flavor() == lab.MariaDB, Release: (&dialect.Reading{State: look(t, s.Server)}).Release()}
	results, interruptions := map[string]int{}, map[revertPhase]int{}
	for seed := suite.Seed(); seed < suite.Seed()+uint64(count); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			x := plan(seed)
			x.t, x.server = t, s.Server
			results[x.check(s, workload.Generate(seed, kind))]++
			for _, phase := range x.interruptions {
				interruptions[phase]++
			}
		})
	}
	t.Logf("%d cases: %s; interruptions before the commit: %d, before the proof: %d, after it: %d", count, shares(results),
		interruptions[beforeCommit], interruptions[beforeProof], interruptions[afterProof])
}

func (x *interruptedRevert) check(s *caseServer, c workload.Case) (result string) {
	t := x.t
	// A crash in an earlier case has reset these.
	must(t, s.Exec(testContext(t), "SET GLOBAL innodb_flush_log_at_trx_commit=2, local_infile=1"))
	s.setUp(t, c)
	want, position := s.dump(t), look(t, s.Server).Executed
	s.work(t, c)
	must(t, s.SetWritable(testContext(t), false))
	later, reached := s.dump(t), look(t, s.Server).Executed
	x.set = reached.SubtractCertain(position)
	if x.set.Empty() {
		return resultNoChange
	}
	err := x.run()
	_, isRefused := errors.AsType[*binlog.Obstacle](err)
	switch result = resultEqual; {
	case isRefused && x.record.Revert == nil:
		result, want, position = "refused", later, reached
	case err != nil || x.record.Revert == nil || x.record.Revert.IsOpen():
		t.Fatalf("the record has %+v: %v\n%s", x.record.Revert, err, c.String())
	}
	if difference := s.dump(t).differenceFrom(want); difference != "" {
		t.Errorf("%s, with wrong tables: %s\n%s", result, difference, c.String())
	}
	if st := look(t, s.Server); !st.Executed.Heads().Equal(position.Heads()) || st.HasUnprovedRevert {
		t.Errorf("%s, at %s instead of %s", result, st.Executed, position)
	}
	return result
}

func TestRevertPropertiesWhenTheLeaderDies(t *testing.T) {
	checkInterrupted(t, 4, func(uint64) *interruptedRevert { return &interruptedRevert{crashes: never} })
}

func TestRevertPropertiesWhenTheServerDies(t *testing.T) {
	suite.Long(t, "it restarts the server about 30 times for each case")
	checkInterrupted(t, 3, func(uint64) *interruptedRevert { return &interruptedRevert{crashes: beforeCommit} })
}

// The seed chooses two statements after which the leader dies, and in each fourth case the server
// too. REMORA_N is the number of seeds.
func TestRevertPropertiesWithRandomDeaths(t *testing.T) {
	suite.Long(t, "it needs many seeds to reach each statement")
	count, err := strconv.Atoi(cmp.Or(os.Getenv("REMORA_N"), "100"))
	must(t, err)
	checkInterrupted(t, count, func(seed uint64) *interruptedRevert {
		random := rand.New(rand.NewPCG(seed, 0))
		x := &interruptedRevert{crashes: never, deaths: []int{random.IntN(17), random.IntN(8), math.MaxInt}}
		if random.IntN(4) == 0 {
			x.crashes = beforeCommit
		}
		return x
	})
}

// A replica starts by itself. Without its GTIDs, it would apply all transactions a second time.
func TestAReplicaThatCrashesDuringTheResetReplaysNothing(t *testing.T) {
	top := startUnused(t, lab.Spec{Servers: 2})
	primary, replica := top.Servers[0], top.Servers[1]
	mayRescue(t, replica, true)
	must(t, primary.Exec(testContext(t), "CREATE TABLE lab.visits (page INT)", "INSERT INTO lab.visits VALUES (1)"))
	write(t, primary, 1)
	hasWritten(t, replica, 1)
	base := look(t, replica).Executed
	whileOpen(t, replica, in(replica, "SET SESSION gtid_domain_id=7", "DO 1"), "INSERT INTO lab.visits VALUES (9)",
		in(replica, "SET SESSION gtid_domain_id=0", "DO 1"))
	x := &interruptedRevert{t: t, server: replica, set: since(t, replica, base), crashes: afterProof}
	must(t, x.run())

	must(t, replica.StartReplication(testContext(t)))
	write(t, primary, 2)
	hasWritten(t, replica, 2)
	row, err := replica.Row(testContext(t), "SELECT GROUP_CONCAT(page) AS pages FROM lab.visits")
	if err != nil || row["pages"] != "1" || !x.hasSplitReset {
		t.Errorf("the replica has the pages %v: %v", row, err)
	}
}

// Its next transaction has a GTID that the server has had before.
func TestAServerThatHasWrittenAfterTheResetGetsNoPosition(t *testing.T) {
	s := newStage(t)
	s.exec("UPDATE lab.stamps SET v=v+1")
	s.close()
	x := &interruptedRevert{t: t, server: s.Server, set: since(t, s.Server, s.base), crashes: never}
	request := RevertRequest{Server: addr(s.Server), Set: x.set, Announce: func(change model.Change) error {
		x.record.Note(change, time.Now())
		return errLeaderDied
	}}
	if _, err := servers(t, testConfig()).Revert(testContext(t), request); !errors.Is(err, errLeaderDied) {
		t.Fatal(err)
	}
	x.splitReset()
	whileOpen(t, s.Server, "INSERT INTO lab.writes VALUES (7, 7)")
	_, err := x.attempt(1000)
	if _, isFinal := errors.AsType[*model.FinalError](err); !isFinal || !x.record.Revert.IsOpen() {
		t.Errorf("the error is %v", err)
	}
}

func TestAPromotedServerUsesNoRevertedGTIDAgain(t *testing.T) {
	for _, kind := range []model.StepKind{model.Promote, model.SetWritable} {
		t.Run(string(kind), func(t *testing.T) {
			old := alone(t, lab.ServerOptions{SemiSync: true})
			s := &stage{t: t, Server: old}
			mayRescue(t, old, true)
			must(t, old.SetSemiSync(testContext(t), false))
			write(t, old, 1)
			s.base = look(t, old).Executed
			for seq := range 3 {
				write(t, old, seq+2)
			}
			s.close()
			sv, reverted := servers(t, testConfig()), since(t, old, s.base)
			must(t, s.revertAll(sv))
			must(t, old.SetSemiSync(testContext(t), true)) // no replica acknowledges
			twice(t, sv, model.Step{Kind: kind, Target: addr(old), Execution: model.Execution{Removed: reverted}})
			if !look(t, old).SemiSync.SourceEnabled {
				t.Error("semi-sync is off")
			}
			must(t, old.SetSemiSync(testContext(t), false))
			write(t, old, 9)
			if next := look(t, old).Executed.Last(); reverted.Contains(next) {
				t.Errorf("the next transaction has %s, and %s were reverted", next, reverted)
			}
		})
	}
}
