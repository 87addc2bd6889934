package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/scale"
)

const (
	// realAgents are processes with a ProxySQL. The other agents share one process.
	realAgents = 3
	// idleTime is how long the processor time of the idle leader is measured.
	idleTime = 10 * time.Second
)

// manyAgents measures switchovers in one fleet that grows to 3, 50 and 500 agents. One simulated
// agent is replaced every second.
func manyAgents(ctx context.Context, r *Run) error {
	return r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		opts := measured()
		opts.StandIn, opts.Topology.Server.Flavor = r.StandIn, r.Flavor
		s, err := r.start(ctx, l, opts)
		if err != nil {
			return err
		}
		var agents []fleet.Agent
		for i := range realAgents {
			a, err := s.f.AddAgent(ctx, fmt.Sprintf("real-%d", i))
			if err != nil {
				return err
			}
			agents = append(agents, a)
		}
		others, err := startSimulatedAgents(ctx, s.f)
		if err != nil {
			return err
		}
		defer others.stop()
		for _, n := range []int{3, 50, 500} {
			if err := others.growTo(ctx, n); err != nil {
				return err
			}
			if err := s.measureAgents(ctx, n, agents, others); err != nil {
				return err
			}
		}
		few, many := r.median("3 agents: "+longestPause), r.median("500 agents: "+longestPause)
		if r.Note("500 agents take %.2f times as long as 3; the limit is 3", many/few); many > 3*few {
			r.AddViolation("switchovers with 500 agents are too slow")
		}
		if err := s.disturbLeader(ctx, others); err != nil {
			return err
		}
		return s.verify(ctx)
	})
}

// disturbLeader measures how long the agents need to find the leader again.
func (s *stage) disturbLeader(ctx context.Context, others *simulatedAgents) error {
	for _, fault := range []string{"freeze", "kill"} {
		leader, err := s.f.Leader(ctx)
		if err != nil {
			return err
		}
		if fault == "kill" {
			err = leader.Kill()
		} else {
			err = errors.Join(leader.Freeze(), wait(ctx, 2*time.Second), leader.Thaw())
		}
		began := time.Now()
		if err := errors.Join(err, others.growTo(ctx, others.count())); err != nil {
			return err
		}
		s.AddTime(fmt.Sprintf("%d agents: up to date after a %s of the leader", others.count(), fault), time.Since(began))
		_ = wait(ctx, idleTime) // the next call reports the end of ctx
	}
	return nil
}

func (s *stage) measureAgents(ctx context.Context, n int, agents []fleet.Agent, others *simulatedAgents) error {
	replacing, stop := context.WithCancel(ctx)
	var replaced sync.WaitGroup
	defer replaced.Wait()
	defer stop()
	replaced.Go(func() {
		for due := time.Now().Add(time.Second); n > realAgents && wait(replacing, time.Until(due)) == nil; {
			due = time.Now().Add(time.Second)
			if err := others.replaceOldest(ctx); err != nil {
				s.Progress("an agent was not replaced: %v", err)
			}
		}
	})
	prefix := fmt.Sprintf("%d agents: ", n)
	if err := s.measureIdleLeader(ctx, prefix, agents[0]); err != nil {
		return err
	}
	var addrs []string
	for _, a := range agents {
		addrs = append(addrs, a.Proxy.ClientAddr)
	}
	for i := range s.N {
		load, err := s.f.Lab.Load(ctx, lab.LoadOptions{Addrs: addrs, Writers: switchoverWriters, Pace: pace})
		if err != nil {
			return err
		}
		s.loads = append(s.loads, load)
		_ = wait(ctx, warm) // the switchover reports the end of ctx
		res, err := s.f.Switchover(ctx, load, 0, "")
		if load.Stop(); err != nil {
			return err
		}
		s.AddTime(prefix+longestPause, res.Pause())
		s.note(res, i)
		for _, e := range res.Failures {
			s.AddViolation("a client got an error: %s", e)
		}
	}
	return nil
}

func (s *stage) measureIdleLeader(ctx context.Context, prefix string, agent fleet.Agent) error {
	leader, err := s.f.Leader(ctx)
	if err != nil {
		return err
	}
	before, err := scale.UsageOf(leader.PID())
	if err = errors.Join(err, wait(ctx, idleTime)); err != nil {
		return err
	}
	after, err := scale.UsageOf(leader.PID())
	ofAgent, agentErr := scale.UsageOf(agent.PID())
	s.Add(prefix+"CPU of the idle leader", "cores", (after.CPU-before.CPU).Seconds()/idleTime.Seconds())
	s.SetLimit(prefix+"CPU of the idle leader", 0, 0.5)
	s.Add(prefix+"memory of the leader", "MB", float64(after.Resident)/1e6)
	s.Add(prefix+"memory of one agent", "MB", float64(ofAgent.Resident)/1e6)
	return errors.Join(err, agentErr)
}

// simulatedAgents controls a process of test/cmd/agents.
type simulatedAgents struct {
	fleet         *fleet.Fleet
	started, left int
	commands      *json.Encoder
	answers       *json.Decoder
	stop          func()
}

func startSimulatedAgents(ctx context.Context, f *fleet.Fleet) (*simulatedAgents, error) {
	path, err := f.Lab.BuildTool(ctx, "github.com/remora-ha/remora/test/cmd/agents")
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, path)
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	return &simulatedAgents{fleet: f, commands: json.NewEncoder(in), answers: json.NewDecoder(out),
		stop: func() { _, _ = in.Close(), cmd.Wait() }}, cmd.Start()
}

func (m *simulatedAgents) execute(command string) error {
	var answer string
	if err := errors.Join(m.commands.Encode(command), m.answers.Decode(&answer)); err != nil || answer == "" {
		return err
	}
	return errors.New(answer)
}

func (m *simulatedAgents) count() int { return m.started - m.left + realAgents }

// growTo starts agents until the fleet has n, and waits until all are up to date.
func (m *simulatedAgents) growTo(ctx context.Context, n int) error {
	for m.count() < n {
		if err := errors.Join(m.add(ctx), wait(ctx, 10*time.Millisecond)); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return lab.Eventually(ctx, "all agents are up to date", 200*time.Millisecond, func() (bool, string) {
		status, err := m.fleet.Status(ctx)
		return status.Agents != nil && status.Agents.UpToDate == n, fmt.Sprint(status.Agents, err)
	})
}

func (m *simulatedAgents) add(ctx context.Context) error {
	m.started++
	text, err := m.fleet.AgentConfig(ctx, fmt.Sprintf("pod-%d", m.started), config.InMemory)
	if err != nil {
		return err
	}
	text, _, _ = strings.Cut(text, "mysql:") // it reads no server
	return m.execute(text + "proxysql: {admin: '127.0.0.1:1', drain_time: 0s}\n")
}

func (m *simulatedAgents) replaceOldest(ctx context.Context) error {
	m.left++
	return errors.Join(m.add(ctx), m.execute(""))
}

// median returns the median of a figure that has values.
func (r *Run) median(name string) float64 {
	for _, f := range r.Figures {
		if f.Name == name {
			return summarise(f.Values).Median
		}
	}
	return math.NaN()
}
