package leader

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/sidecar/errant"
	"github.com/remora-ha/remora/sidecar/leader/cloning"
	"github.com/remora-ha/remora/sidecar/leader/runner"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// SaveTransactions and Revert make the stage a Reverter.
func (s *stage) SaveTransactions(_ context.Context, a topology.Addr, want gtid.Set, to mysql.Files) (mysql.Saved, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acts = append(s.acts, "read "+want.String()+" of "+string(a))
	if s.down[fake.A] {
		return mysql.Saved{}, errors.New("grant BINLOG MONITOR")
	}
	_, err := io.WriteString(to.SQL, "SET NAMES utf8mb4;\nINSERT INTO t VALUES (1);\n")
	var saved mysql.Saved
	saved.Transactions, saved.Changes = 5, 6
	if s.purged {
		saved.Purged = gtid.MustParse("0-1-(101)")
	}
	return saved, err
}

func (s *stage) Revert(_ context.Context, r mysql.RevertRequest) (mysql.RevertResult, error) {
	a, extra, dry := r.Server, r.Set, r.IsDry
	s.mu.Lock()
	defer s.mu.Unlock()
	if !dry {
		s.acts = append(s.acts, "discard "+extra.String())
		if s.hasDuringReset != "" {
			s.has[a] = s.hasDuringReset
			s.mu.Unlock()
			<-time.After(3 * time.Second)
			s.mu.Lock()
		}
		delete(s.has, a)
	}
	return mysql.RevertResult{Transactions: 5, Rows: 6}, nil
}

// diverged returns a stage on which b has no source and five transactions of its own.
func diverged(t *testing.T, change func(*policy.Policy)) *stage {
	t.Helper()
	s := newStage(t, policy.Hooks{})
	s.has, s.source = map[topology.Addr]string{fake.B: "0-1-105"}, map[topology.Addr]topology.Addr{}
	s.ports.Reverters = map[string]errant.Servers{"main": s}
	s.cfg.DataDir = t.TempDir()
	c := s.cfg.Clusters["main"]
	change(&c.Policy)
	s.cfg.Clusters["main"] = c
	return s
}

func rejoin(discard, clone, dry bool) api.OperationRequest {
	return api.OperationRequest{ID: rand.Text(), Wait: true,
		Order: model.Order{Kind: model.RejoinServer, Server: fake.B, Discard: discard, Clone: clone,
			By: "ann"}, DryRun: dry}
}

func TestExtraTransactionsAreSavedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(*policy.Policy) {})
		s.purged = true
		d, end := s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		s.want("acts", s.done(), "read 0-1-(101..105) of b:3306")
		files, err := filepath.Glob(filepath.Join(s.cfg.DataDir, "rescued", "*"))
		if err != nil || len(files) != 2 || !strings.HasPrefix(filepath.Base(files[0]), "main-b_3306-") ||
			files[1] != files[0]+".sql" {
			t.Fatalf("the files are %q (%v)", files, err)
		}
		text, err := os.ReadFile(files[1])
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"b:3306 (cluster main) that primary a:3306 does not have", "-- 0-1-(101..105)",
			"INSERT INTO t", "-- Total: 5 transactions, 6 changes. transactions 0-1-(101) were not saved, because their binary logs were purged"} {
			if !strings.Contains(string(text), want) {
				t.Errorf("the file lacks %q:\n%s", want, text)
			}
		}
		if got := s.main().Rescued; len(got) != 1 || got[0].File != files[1] || got[0].Node != "n1" ||
			!strings.Contains(got[0].Note, "purged") {
			t.Errorf("recorded is %+v", got)
		}
		if said := d.LastExamination().Findings[0].Message; !strings.Contains(said, files[1]) {
			t.Errorf("the finding says %q", said)
		}
		end()
		s.lead(2) // the next leader reads it from the ledger
		fake.AdvanceTime(5 * time.Second)
		s.want("acts", s.done(), "read 0-1-(101..105) of b:3306")
	})
}

// If there is no space, the leader does not read the binary logs at all.
func TestAFullDirectoryOfSavedTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(*policy.Policy) {})
		dir := filepath.Join(s.cfg.DataDir, "rescued")
		if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "old.sql"), nil, 0o600),
			os.Truncate(filepath.Join(dir, "old.sql"), 8<<30)); err != nil {
			t.Fatal(err)
		}
		s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		s.want("acts", s.done())
	})
}

func TestARejoinByDiscard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) { p.Rejoin = policy.RejoinManual })
		d, _ := s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		_, err := d.BeginOperation(context.Background(), rejoin(false, false, false))
		var refused *api.RefusedError
		if !errors.As(err, &refused) || refused.Refusals[0].Rule != "divergent" {
			t.Errorf("plain: %v", err)
		}
		reply, err := d.BeginOperation(context.Background(), rejoin(true, false, true))
		if err != nil || reply.RowsToRevert != 6 || model.Stage(reply.Plan).String() !=
			"save errant transactions of b:3306, revert errant transactions on b:3306" {
			t.Errorf("dry: %+v, %v", reply, err)
		}
		reply, err = d.BeginOperation(context.Background(), rejoin(true, false, false))
		if err != nil || len(reply.Steps) != 3 {
			t.Errorf("%+v, %v", reply, err)
		}
		// The transactions are saved again just before they are destroyed.
		s.want("acts", s.done(), "read 0-1-(101..105) of b:3306", "read 0-1-(101..105) of b:3306",
			"discard 0-1-(101..105)", "repoint b:3306 to a:3306")
		if files, err := os.ReadDir(filepath.Join(s.cfg.DataDir, errant.Dir)); len(files) != 2 {
			t.Errorf("the same transactions are in %d files: %v", len(files), err)
		}
		fake.AdvanceTime(time.Second)
		if f := d.LastExamination().Findings; len(f) > 0 {
			t.Errorf("found afterwards: %v", f)
		}
	})
}

// Between the reset of its logs and its new position, a server lacks its own transactions.
func TestAReadingDuringADiscardProvesNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) { p.Rejoin = policy.RejoinManual })
		s.has[fake.A], s.has[fake.B], s.hasDuringReset = "0-98-50,0-1-100", "0-98-50,0-1-105", "0-98-40,0-1-100"
		d, _ := s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		if _, err := d.BeginOperation(context.Background(), rejoin(true, false, false)); err != nil {
			t.Error(err)
		}
	})
}

// A revert can start replication, so a recovery must know of it. It must not cancel it.
func TestTheRevertOfAnOperatorRunsInTheRunner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) { p.Rejoin = policy.RejoinManual })
		s.hasDuringReset = "0-1-100"
		d, _ := s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		running := make(chan []*runner.Task, 1)
		time.AfterFunc(2*time.Second, func() { running <- d.runner.Find(func(*runner.Task) bool { return true }) })
		if _, err := d.BeginOperation(context.Background(), rejoin(true, false, false)); err != nil {
			t.Error(err)
		}
		if tasks := <-running; len(tasks) != 1 || tasks[0].Step.Kind != model.Revert || tasks[0].IsShortRepair() {
			t.Errorf("the runner has %+v", tasks)
		}
	})
}

// Transactions that could not be saved completely are discarded only if the operator confirms it.
func TestARejoinWithIncompletelySavedTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) { p.Rejoin = policy.RejoinManual })
		s.purged = true
		d, _ := s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		_, err := d.BeginOperation(context.Background(), rejoin(true, false, false))
		if err == nil || !strings.Contains(err.Error(), "not all saved in") ||
			!strings.Contains(err.Error(), "0-1-(101) were not saved") {
			t.Errorf("it says %v", err)
		}
		const read = "read 0-1-(101..105) of b:3306"
		s.want("acts", s.done(), read, read)
		if files, err := filepath.Glob(filepath.Join(s.cfg.DataDir, "rescued", "*.sql")); err != nil || len(files) != 2 {
			t.Errorf("the first file may have been the better one: %q (%v)", files, err)
		}
		r := rejoin(true, false, false)
		r.AllowDataLoss = true
		if _, err := d.BeginOperation(context.Background(), r); err != nil {
			t.Error(err)
		}
		s.want("acts", s.done(), read, read, read, "discard 0-1-(101..105)", "repoint b:3306 to a:3306")
	})
}

func TestACloneByCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) {
			p.Rejoin, p.Clone.Command, p.Clone.Timeout = policy.RejoinManual, "copy {donor} {server}",
				topology.Duration(time.Hour)
		})
		s.cfg.Discovery.Allow = []string{"*"}
		fails := true
		s.answers(func(string) (hooks.Result, time.Duration) {
			if fails {
				return hooks.Result{Exit: 1, Output: "remora-host: no space", Err: errors.New("it exited with code 1")}, 2 * time.Minute
			}
			delete(s.has, fake.B)
			return hooks.Result{}, 2 * time.Minute
		})
		d, _ := s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		found := func(want string) {
			t.Helper()
			fake.AdvanceTime(time.Second)
			var said []string
			for _, f := range d.LastExamination().Findings {
				said = append(said, string(f.Code)+": "+f.Message)
			}
			if !strings.Contains(strings.Join(said, "\n"), want) {
				t.Errorf("found %q, want %q", said, want)
			}
		}

		patient, hangUp := context.WithTimeout(context.Background(), time.Minute)
		defer hangUp()
		if _, err := d.BeginOperation(patient, rejoin(false, true, false)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error after the client disconnected: %v", err)
		}
		found("RejoinUnderWay: the rejoin of b:3306 (operation main-op1) started 1m1s ago: clone b:3306 from a:3306")
		if _, err := d.BeginOperation(context.Background(), rejoin(false, true, false)); err == nil ||
			!strings.Contains(err.Error(), "is already running (operation main-op1)") {
			t.Errorf("a second one: %v", err)
		}
		if under := s.leading().workUnderWay().String(); !strings.Contains(under,
			"operation main-op1 is working on b:3306") {
			t.Errorf("under way is %q", under)
		}
		_, err := s.leading().ChooseLeader(api.LeaderRequest{})
		if refused := (*api.RefusedError)(nil); !errors.As(err, &refused) ||
			!strings.Contains(err.Error(), "operation main-op1") {
			t.Errorf("handing over meanwhile: %v", err)
		}
		if s.leading().mayHandOver(&fitness{unreachable: []topology.Addr{fake.A}}) ||
			!s.leading().mayHandOver(&fitness{trouble: []string{"the disk hangs"}}) {
			t.Error("the transfer interrupts a clone, or a hung disk does not cause a transfer")
		}
		fake.AdvanceTime(2 * time.Minute)
		if under := s.leading().workUnderWay().String(); under != "" || !s.leading().mayHandOver(&fitness{}) {
			t.Errorf("afterwards %q is under way", under)
		}
		found("RejoinFailed: the clone from a:3306 to b:3306")
		found("no space")

		_, err = d.BeginOperation(context.Background(), rejoin(false, true, false))
		if refused := (*api.RefusedError)(nil); err == nil || errors.As(err, &refused) ||
			!strings.Contains(err.Error(), "data may have been deleted") {
			t.Errorf("a clone that failed halfway: %v", err)
		}
		fails = false
		if _, err := d.BeginOperation(context.Background(), rejoin(false, true, false)); err != nil {
			t.Errorf("%v", err)
		}
		s.want("commands", s.lines(), "copy a:3306 b:3306", "copy a:3306 b:3306", "copy a:3306 b:3306")
		const saved = "read 0-1-(101..105) of b:3306" // by a repair, and before each attempt
		s.want("acts", s.done(), saved, saved, saved, saved, "repoint b:3306 to a:3306")
		fake.AdvanceTime(time.Second)
		if f := d.LastExamination().Findings; len(f) > 0 {
			t.Errorf("found afterwards: %v", f)
		}
	})
}

func TestACloneCommandRunsOnlyForListedServers(t *testing.T) {
	spec := policy.Cluster{Seeds: []topology.Addr{fake.A, fake.B}}
	spec.Policy.Clone.Command = "copy"
	cfg := &config.Config{Clusters: map[string]policy.Cluster{"main": spec}}
	for step, isAllowed := range map[[2]topology.Addr]bool{{fake.B, fake.A}: true, {fake.C, fake.A}: false,
		{fake.B, fake.C}: false} {
		why := cloning.WhyCloneCommandIsForbidden(cfg, spec, model.Step{Kind: model.Clone, Target: step[0], Source: step[1]}).String()
		if (why == "") != isAllowed {
			t.Errorf("%v: %q", step, why)
		}
	}
}

func TestACloneByPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) {
			p.Rejoin, p.Clone.Command = policy.RejoinClone, "copy {donor} {server}"
		})
		s.cfg.Discovery.Allow = []string{"*"}
		s.answers(func(string) (hooks.Result, time.Duration) {
			delete(s.has, fake.B)
			return hooks.Result{}, time.Minute
		})
		s.lead(1)
		fake.AdvanceTime(2 * time.Minute)
		s.want("commands", s.lines(), "copy a:3306 b:3306")
		s.want("acts", s.done(), "read 0-1-(101..105) of b:3306", "repoint b:3306 to a:3306")
	})
}

func TestThePolicyDoesNotRepeatACloneWithAnUnknownResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) {
			p.Rejoin, p.Clone.Command = policy.RejoinClone, "copy {donor} {server}"
		})
		s.cfg.Discovery.Allow = []string{"*"}
		s.answers(func(string) (hooks.Result, time.Duration) { return hooks.Result{}, time.Hour })
		_, end := s.lead(1)
		fake.AdvanceTime(20 * time.Second)
		end()
		s.lead(2)
		fake.AdvanceTime(40 * time.Second)
		s.want("commands", s.lines(), "copy a:3306 b:3306")
	})
}

func TestThePolicyWaitsAfterACloneThatCouldNotStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) { p.Rejoin, p.Clone.Command = policy.RejoinClone, "copy {donor} {server}" })
		s.lead(1)
		fake.AdvanceTime(20 * time.Second)
		if n := s.main().OperationCount; n == 0 || n > 5 {
			t.Errorf("%d operations", n)
		}
	})
}

// The next leader must know that the data of a server were being replaced, because the server
// itself may still report its old transactions.
func TestAClone(t *testing.T) {
	refused, halfway := errors.New("its versions differ"), fmt.Errorf("a file: %w", model.ErrDataGone)
	for name, tc := range map[string]struct {
		attempts []error
		whole    bool // the data are complete afterwards
	}{
		"that succeeds":            {[]error{nil}, true},
		"that is refused":          {[]error{refused}, true},
		"that fails halfway":       {[]error{halfway}, false},
		"that is refused after it": {[]error{halfway, refused}, false},
		"that succeeds after it":   {[]error{halfway, nil}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := diverged(t, func(p *policy.Policy) { p.Rejoin = policy.RejoinManual })
				s.mysql = true
				var err error
				s.also = func(step model.Step) error {
					if step.Kind != model.Clone {
						return nil
					}
					if got := clonings(s.main()); len(got) != 1 || got[0] != fake.B {
						t.Errorf("it goes on, and recorded is %+v", got)
					}
					if err == nil {
						delete(s.has, fake.B)
					}
					return err
				}
				d, end := s.lead(1)
				fake.AdvanceTime(5 * time.Second)
				for _, err = range tc.attempts {
					if _, failure := d.BeginOperation(context.Background(),
						rejoin(false, true, false)); (failure == nil) != (err == nil) {
						t.Errorf("%v, want %v", failure, err)
					}
				}
				end()
				d, _ = s.lead(2)
				fake.AdvanceTime(5 * time.Second)
				told := slices.ContainsFunc(d.LastExamination().Findings,
					func(f model.Finding) bool { return f.Code == "RejoinFailed" })
				if whole := len(clonings(s.main())) == 0; whole != tc.whole || told != (err != nil) {
					t.Errorf("recorded are %+v, the next leader finds %v", clonings(s.main()), d.LastExamination().Findings)
				}
			})
		})
	}
}

// A server with an interrupted clone may be the last one that is left. So an operator can confirm
// that its data are complete, even if there is no primary.
func TestAnOperatorConfirmsRestoredData(t *testing.T) {
	for _, dead := range []bool{false, true} {
		t.Run(fmt.Sprintf("primary dead: %t", dead), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := diverged(t, func(p *policy.Policy) { p.Rejoin = policy.RejoinManual })
				delete(s.has, fake.B)
				s.raft.MustApply(t, ledger.Command{BeginClone: &ledger.BeginClone{Cluster: "main",
					Server: fake.B, Cloning: model.Cloning{Donor: fake.A}}})
				s.set(fake.A, dead)
				d, _ := s.lead(1)
				fake.AdvanceTime(5 * time.Second)
				r := rejoin(false, false, false)
				if _, err := d.BeginOperation(context.Background(), r); err == nil || len(clonings(s.main())) != 1 {
					t.Errorf("without a word: %v, recorded are %+v", err, clonings(s.main()))
				}
				r.Restored = true
				_, err := d.BeginOperation(context.Background(), r)
				if (err != nil) != dead || (dead && !strings.Contains(err.Error(), "the data on b:3306 is now marked as complete")) ||
					len(clonings(s.main())) != 0 {
					t.Errorf("%v, recorded are %+v", err, clonings(s.main()))
				}
			})
		})
	}
}

// If the primary is lost before the clone has deleted the data of a server, that server may be
// needed.
func TestNoCloneStartsWithoutAPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) { p.Rejoin = policy.RejoinManual })
		s.also = func(step model.Step) error {
			t.Errorf("done is %s", step)
			return nil
		}
		d, _ := s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		s.set(fake.A, true)
		fake.AdvanceTime(2 * time.Second)
		err := d.executor.LeaderSteps[model.Clone](context.Background(), model.Step{Kind: model.Clone, Target: fake.B,
			Source: fake.A})
		if err == nil || !strings.Contains(err.Error(), "nothing was changed") || len(clonings(s.main())) != 0 {
			t.Errorf("%v, recorded are %+v", err, clonings(s.main()))
		}
	})
}

func clonings(c ledger.Cluster) []topology.Addr {
	return xslices.Filter(c.Servers, func(a topology.Addr) bool { return c.Records.Of(a).Cloning != nil })
}

func (*stage) CheckSaved(context.Context, topology.Addr, io.Reader) ([]model.SavedTransaction, error) {
	return nil, nil
}

// slowRescuer changes the stage while it saves transactions.
type slowRescuer struct {
	*stage
	meanwhile func(*stage)
}

func (r slowRescuer) SaveTransactions(ctx context.Context, a topology.Addr, want gtid.Set,
	to mysql.Files) (mysql.Saved, error) {
	saved, err := r.stage.SaveTransactions(ctx, a, want, to)
	r.mu.Lock()
	r.meanwhile(r.stage)
	r.mu.Unlock()
	<-time.After(time.Second)
	return saved, err
}

func TestARejoinIsCheckedAgainBeforeItChangesData(t *testing.T) {
	for name, meanwhile := range map[string]func(*stage){
		"another transaction": func(s *stage) { s.has[fake.B] = "0-1-106" },
		"the primary dies":    func(s *stage) { s.down[fake.A] = true },
	} {
		synctest.Test(t, func(t *testing.T) {
			s := diverged(t, func(p *policy.Policy) { p.Repair.SaveErrant = false })
			s.ports.Reverters["main"] = slowRescuer{s, meanwhile}
			ctl, _ := s.lead(1)
			_, err := ctl.BeginOperation(t.Context(), rejoin(true, false, false))
			if err == nil || len(s.done()) != 1 {
				t.Errorf("%s: the steps are %v, and the error is %v", name, s.done(), err)
			}
		})
	}
}
