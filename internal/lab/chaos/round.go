package chaos

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/internal/lab"
	"github.com/remora-ha/remora/internal/lab/fleet"
)

// Round is one fault, or two at once, from the injection until the cluster is healthy again.
type Round struct {
	Fault      string    `json:"fault"`
	Detail     string    `json:"detail"`
	FaultStart time.Time `json:"struck"`
	FaultEnd   time.Time `json:"healed"`
	HealthyAt  time.Time `json:"well"`
	From       string    `json:"primary_before"`
	To         string    `json:"primary_after"`
	Switchover string    `json:"switchover,omitempty"` // how the one that was under way ended
	// WritableAfter contains, for each client that the fault did not disconnect, the milliseconds from
	// the fault to the first acknowledged write sent after it. Pauses contains each client's longest
	// wait between two acknowledgements.
	WritableAfter []float64 `json:"back_ms"`
	Pauses        []float64 `json:"pause_ms"`
	// Operator lists the manual actions, except restarts of processes that the fault killed.
	Operator []string `json:"operator,omitempty"`
	State    string   `json:"state,omitempty"` // remaining problem at the end
}

// Converged is the time from the end of the fault until the cluster was healthy.
func (r Round) Converged() time.Duration { return r.HealthyAt.Sub(r.FaultEnd) }

func (r Round) String() string {
	s := r.FaultStart.Format(time.TimeOnly) + "  " + r.Fault
	if r.Detail != "" {
		s += ": " + r.Detail
	}
	s += "; held " + r.FaultEnd.Sub(r.FaultStart).Round(100*time.Millisecond).String()
	if len(r.WritableAfter) > 0 {
		s += "; writes back after " + spread(r.WritableAfter) + ", longest pause " + spread(r.Pauses)
	}
	if r.State != "" {
		return s + "; NOT WELL: " + r.State
	}
	s += "; well " + r.Converged().Round(10*time.Millisecond).String() + " after the end"
	if r.From != r.To {
		s += "; " + r.From + " → " + r.To
	}
	if r.Switchover != "" {
		s += "; the switchover " + r.Switchover
	}
	if len(r.Operator) > 0 {
		s += "; by hand: " + strings.Join(r.Operator, ", ")
	}
	return s
}

// round runs the faults of one round.
func (c *run) round(ctx context.Context, h hand) (Round, error) {
	s, err := c.scene(ctx)
	if err != nil {
		return Round{}, err
	}
	var blows []blow
	for _, f := range h.faults {
		blows = append(blows, f.make(s))
	}
	b := together(blows...)
	r := Round{Fault: h.String(), Detail: b.detail, From: c.f.DB.Servers[s.primary].Name}
	var switched <-chan string
	if h.switchover {
		switched = c.switchover(ctx, s)
		if err := hold(ctx, c.between(0, 300*time.Millisecond)); err != nil {
			return r, err
		}
	}
	r.FaultStart = time.Now()
	if err := c.f.Network.Cut(ctx, b.cuts...); err != nil {
		return r, err
	}
	if err := b.strike(); err != nil {
		return r, fmt.Errorf("%s: %w", r.Detail, err)
	}
	landed := time.Now() // earlier writes may have completed before the fault
	if err := hold(ctx, c.between(c.opts.HoldFrom, c.opts.HoldTo)); err != nil {
		return r, err
	}
	if err := c.heal(ctx, b); err != nil {
		r.Operator = append(r.Operator, err.Error())
	}
	r.FaultEnd = time.Now()
	operator, err := c.settle(ctx)
	r.Operator = append(r.Operator, operator...)
	r.HealthyAt = time.Now()
	if switched != nil {
		r.Switchover = <-switched
	}
	c.measure(&r, landed, b.away)
	if err != nil {
		r.State = err.Error()
		c.report.Broken = append(c.report.Broken,
			fmt.Sprintf("after %q (%s) the cluster was not healthy within %s: %v", r.Fault, r.Detail, bound, err))
		return r, ctx.Err()
	}
	if primary, _, err := c.writer(ctx); err == nil {
		r.To = primary.Name
	}
	return r, nil
}

// heal ends a fault. It restores the network first, so that restarted processes can connect.
func (c *run) heal(ctx context.Context, b blow) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := c.f.Network.Cut(ctx); err != nil {
		return err
	}
	return b.heal(ctx)
}

// scene determines the current roles.
func (c *run) scene(ctx context.Context) (*scene, error) {
	s := &scene{f: c.f, random: c.random}
	primary, _, err := c.writer(ctx)
	if err != nil {
		return nil, err
	}
	s.primary = slices.Index(c.f.DB.Servers, primary)
	bounded, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	return s, lab.Eventually(bounded, "a leader", 50*time.Millisecond, func() (bool, string) {
		leader, err := c.f.Leader(bounded)
		s.leader = slices.Index(c.f.Sidecars, leader)
		return err == nil && s.leader >= 0, fmt.Sprint(err)
	})
}

// switchover requests a switchover from any node, and returns its result.
func (c *run) switchover(ctx context.Context, s *scene) <-chan string {
	ended := make(chan string, 1)
	id := rand.Text()
	client := c.f.Client(s.anyNode())
	bounded, cancel := context.WithTimeout(ctx, bound)
	go func() {
		defer cancel()
		request := api.RecoveryRequest{Request: failover.Request{ID: id, Kind: failover.KindSwitchover, By: "chaos"}}
		if _, err := client.Recover(bounded, fleet.Cluster, request); err != nil {
			ended <- "was not taken: " + err.Error()
			return
		}
		outcome := "is not on record"
		_ = lab.Eventually(bounded, "the switchover", 50*time.Millisecond, func() (bool, string) {
			list, err := c.f.Recoveries(bounded)
			if err != nil {
				return false, err.Error()
			}
			for _, rec := range list {
				if rec.Intent.Is(id) {
					outcome = string(rec.Outcome)
				}
			}
			return outcome != "is not on record" && outcome != string(failover.InProgress), outcome
		})
		ended <- outcome
	}()
	return ended
}

// measure records the results of each client that the fault did not disconnect.
func (c *run) measure(r *Round, landed time.Time, away []int) {
	w := c.load.Window(r.FaultStart.Add(-300*time.Millisecond), r.HealthyAt)
	for i, back := range c.load.AwaitWritesByClient(landed) {
		if slices.Contains(away, i%len(c.f.Nodes)) || back.IsZero() {
			continue
		}
		r.WritableAfter = append(r.WritableAfter, ms(back.Sub(r.FaultStart)))
		r.Pauses = append(r.Pauses, ms(w.Gaps[i]))
	}
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
