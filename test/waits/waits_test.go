package waits

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// seenWithin is the time in which Remora must notice a sudden way. If the primary dies sooner, the
// condition released_commits is not met.
const seenWithin = time.Second

// delays are the times from a way to the death of the primary, one for each round through the ways.
var delays = []time.Duration{2 * time.Second, 0, 300 * time.Millisecond, seenWithin}

// A plan is what a seed stands for. Consecutive seeds go through all ways.
type plan struct {
	way
	// wait is how long the commits wait before the way, and delay how long the primary lives after it.
	wait, delay time.Duration
	freezes     bool
}

func planOf(seed uint64) plan {
	random := rand.New(rand.NewPCG(seed, 0))
	round, n := (seed-1)/uint64(len(ways)), (seed-1)%uint64(len(ways))
	p := plan{way: ways[n], delay: delays[round%uint64(len(delays))], freezes: random.IntN(4) == 0}
	p.wait = []time.Duration{0, 200 * time.Millisecond, 1500 * time.Millisecond}[random.IntN(3)]
	if p.link == "" {
		p.link = []link{cut, cut, cut, slow}[random.IntN(4)]
	}
	if p.comment != "" { // the limit runs from the start of the wait
		p.wait = 0
	}
	if p.kind == checked { // the limit could also interrupt the large commit before it waits
		p.wait, p.link = 0, cut
	}
	return p
}

func (p plan) String() string {
	text := fmt.Sprintf("links %s, %s after %v", p.link, p.name, p.wait)
	switch {
	case p.kind == shutdown:
		return text
	case p.freezes:
		return fmt.Sprintf("%s, freeze %v later", text, p.delay)
	}
	return fmt.Sprintf("%s, kill -9 %v later", text, p.delay)
}

func TestNoConfirmedCommitIsLostUnnoticed(t *testing.T) {
	suite.Long(t, "it starts a fleet for each seed")
	if path, _, err := lab.ProxySQL(t.Context()); path == "" || err != nil {
		suite.Unavailable(t, "a real ProxySQL")
	}
	count, err := strconv.ParseUint(os.Getenv("REMORA_N"), 10, 64)
	if err != nil {
		count = uint64(len(ways) * suite.Size(2, 2*len(delays)))
	}
	for n := range count {
		seed := suite.Seed() + n
		p := planOf(seed)
		t.Run(fmt.Sprint(seed, "-", p.name), func(t *testing.T) {
			t.Parallel()
			p.play(startTrial(t))
		})
	}
}

func (p plan) play(x *trial) {
	if p.prepare != nil {
		p.prepare(x)
	}
	if p.kind == checked && x.primary.Flavor() == lab.MariaDB {
		if !x.within(15*time.Second, func() bool { return !x.isReadyWithoutLoss() }) {
			x.t.Error(`the readiness still says "without loss"`)
		}
	}
	c := startClients(x.ctx, x.app, p.way)
	defer c.stop()
	x.await("the clients commit", func() bool { return c.count() > 10*clientCount })
	x.letCommitsWait(p.link, c)
	x.pass(p.wait)
	if p.act != nil {
		p.act(x)
	}
	p.endPrimary(x)
	p.judge(x, c)
}

func (p plan) endPrimary(x *trial) {
	if p.kind == shutdown {
		return
	}
	x.pass(p.delay)
	x.t.Logf("the primary has executed %d KILL statements", x.kills())
	if p.freezes {
		lab.Must(x.t, x.primary.Freeze())
		return
	}
	lab.Must(x.t, x.primary.Kill())
}

// judge compares the log of the clients with the new primary and with the record.
func (p plan) judge(x *trial, c *clients) {
	record, isPromoted := x.awaitPromotion()
	if !isPromoted {
		x.t.Logf("RESULT %s: no promotion: %s", p, x.status().Message)
		return
	}
	if x.primary.Frozen() { // it may still answer a client
		lab.Must(x.t, x.primary.Thaw())
		x.pass(limit)
	}
	x.within(5*time.Second, func() bool { return !x.primary.Running() || p.kind != shutdown })
	lost, err := c.missingOn(x.ctx, x.DB.ByAddr(string(record.To)))
	lab.Must(x.t, err)
	result := fmt.Sprintf("RESULT %s: %d of %d confirmed commits are lost; the record says %q, and has the guarantee %+v", p,
		len(lost), c.count(), record.Loss().Summary, record.Intent.Guarantee)
	isCalledLossless := record.Intent.Guarantee.Holds || !record.Loss().HasLoss
	switch {
	case len(lost) == 0, !isCalledLossless && p.kind != harmless:
		x.t.Log(result)
	case p.kind == sudden && p.delay < seenWithin:
		x.t.Logf("%s. This is the known limit released_commits.", result)
	default:
		x.t.Errorf("%s. The lost IDs are %v.", result, lost[:min(len(lost), 20)])
	}
}
