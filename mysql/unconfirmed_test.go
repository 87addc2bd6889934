package mysql

import (
	"context"
	"fmt"
	"io"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/test/lab"
)

// isolated is a primary whose commits wait, because its only replica has stopped.
type isolated struct {
	*lab.Server
	t *testing.T
	// shared is what the replica has.
	shared gtid.Set
	row    int
}

func newIsolated(t *testing.T) *isolated {
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{SemiSync: true}})
	p := &isolated{Server: top.Primary(), t: t}
	p.set("timeout=4294967295")
	write(t, p.Server, 1)
	must(t, top.Servers[1].StopReceiver(testContext(t)))
	p.shared = look(t, p.Server).Executed
	return p
}

func (p *isolated) set(assignment string) {
	must(p.t, p.Exec(testContext(p.t), in(p.Server, "SET GLOBAL rpl_semi_sync_master_", "SET GLOBAL rpl_semi_sync_source_")+
		assignment))
}

// commit starts commits in sessions of their own, and waits until the first one waits.
func (p *isolated) commit(count int) (results chan error) {
	results = make(chan error, count)
	for range count {
		p.row++
		c, insert := sessionOf(p.t, p.Server, lab.AppUser), fmt.Sprintf("INSERT INTO lab.writes VALUES (7, %d)", p.row)
		go func() { _, err := c.ExecContext(context.Background(), insert); results <- err }()
	}
	eventually(p.t, "the commits to wait", func() (bool, string) {
		row, err := p.Row(testContext(p.t), "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE INFO LIKE "+
			"'INSERT%' AND STATE REGEXP 'semi-sync|ommit'")
		return row["n"] == fmt.Sprint(count) && look(p.t, p.Server).SemiSync.Waiting > 0, fmt.Sprint(row, err)
	})
	return results
}

// confirmAlone lets one session commit without a replica, and returns these transactions.
func (p *isolated) confirmAlone(count int) gtid.Set {
	p.set("enabled=0")
	c := sessionOf(p.t, p.Server, lab.AppUser)
	for range count {
		p.row++
		do(p.t, c, fmt.Sprintf("INSERT INTO lab.writes VALUES (7, %d)", p.row))
	}
	p.set("enabled=1")
	return p.extra()
}

func (p *isolated) extra() gtid.Set { return look(p.t, p.Server).Executed.Subtract(p.shared) }

func (p *isolated) fence(keepSessionsOf ...string) (unconfirmed gtid.Set) {
	cfg := testConfig()
	cfg.KeepSessionsOf = keepSessionsOf
	must(p.t, servers(p.t, cfg).Do(testContext(p.t), model.Step{
		Kind: model.SetReadOnly, Target: addr(p.Server),
		Execution: model.Execution{Announce: func(c model.Change) error {
			if c.Unconfirmed != nil {
				unconfirmed = *c.Unconfirmed
			}
			return nil
		}},
	}))
	return unconfirmed
}

func (p *isolated) beforeCrash() gtid.Set {
	saved, err := servers(p.t, testConfig()).SaveTransactions(testContext(p.t), addr(p.Server), p.extra(), asSQL(io.Discard))
	must(p.t, err)
	return saved.BeforeCrash
}

func (p *isolated) crash() {
	must(p.t, p.Kill())
	must(p.t, p.Start(testContext(p.t)))
}

func TestAFenceRecordsOnlyCommitsThatNoClientSawSucceed(t *testing.T) {
	p := newIsolated(t)
	confirmed, results := p.confirmAlone(1), p.commit(5)
	got := p.fence()
	if want := p.extra().Subtract(confirmed); !got.Equal(want) || want.Empty() {
		t.Errorf("unconfirmed are %q, want %q", got, want)
	}
	for range 5 {
		if <-results == nil {
			t.Error("a client saw its commit succeed")
		}
	}
}

func TestAFenceProvesNothingIfItKeepsASession(t *testing.T) {
	p := newIsolated(t)
	p.commit(1)
	do(t, sessionOf(t, p.Server, lab.MonitorUser), "SELECT 1")
	if got := p.fence(lab.MonitorUser.Name); !got.Empty() {
		t.Errorf("unconfirmed are %q, although the kept session may have committed", got)
	}
}

func TestTheBinaryLogShowsWhichCommitsMayHaveWaitedAtACrash(t *testing.T) {
	for name, play := range map[string]func(*isolated) (want gtid.Set){
		"commits waited, and somebody writes after the restart": func(p *isolated) gtid.Set {
			p.commit(5)
			p.crash()
			waited := p.extra()
			must(p.t, p.Exec(testContext(p.t), "SET GLOBAL read_only=0"))
			p.confirmAlone(1)
			p.crash()
			return waited
		},
		"somebody had disabled semi-sync": func(p *isolated) (none gtid.Set) {
			p.confirmAlone(3)
			p.crash()
			return none
		},
		"a shutdown": func(p *isolated) (none gtid.Set) {
			p.confirmAlone(1)
			must(p.t, p.Restart(testContext(p.t)))
			return none
		},
		"only the next run has written": func(p *isolated) (none gtid.Set) {
			p.crash()
			must(p.t, p.Exec(testContext(p.t), "SET GLOBAL read_only=0"))
			p.confirmAlone(1)
			p.crash()
			return none
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newIsolated(t)
			if want, got := play(p), p.beforeCrash(); !got.Equal(want) {
				t.Errorf("%q of %q, want %q", got, p.extra(), want)
			}
		})
	}
}
