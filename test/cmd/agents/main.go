// Command agents runs the simulated agents of a benchmark. They are real agents with their own
// connections, but without a ProxySQL or a disk. In the process of the benchmark, they would delay
// the goroutines of the clients that measure the pauses.
//
// It reads JSON strings until its input ends. A configuration file starts an agent, and an empty
// string makes the oldest one leave. It answers each with an error message, or an empty string.
package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar"
	"github.com/remora-ha/remora/sidecar/agent"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

func main() {
	var running agents
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for text := ""; in.Decode(&text) == nil; {
		answer := ""
		if err := running.execute(text); err != nil {
			answer = err.Error()
		}
		if out.Encode(answer) != nil {
			return
		}
	}
}

// agents contains a function for each agent that makes it leave and stop, the oldest first.
type agents []func() error

func (m *agents) execute(text string) error {
	if text == "" {
		leave := (*m)[0]
		*m = (*m)[1:]
		return leave()
	}
	cfg, err := config.Parse("agent.yaml", []byte(text))
	if err != nil {
		return err
	}
	log := slog.New(slog.DiscardHandler)
	token, err := cfg.Agent.Token.Read()
	if err != nil {
		return err
	}
	clients, err := sidecar.DialVoters(&cfg, func() string { return token }, log)
	if err != nil {
		return err
	}
	a, err := sidecar.NewAgent(cfg, external.Ports{Proxy: &fake.Proxy{},
		Prober: func(string, topology.Addr, func()) monitor.Prober {
			return fake.ProbeFunc(func(context.Context) topology.View { return topology.View{} })
		}}, func(addr string) agent.Voter { return clients(addr) }, log, "devel")
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	go a.Run(ctx)
	*m = append(*m, func() error {
		defer stop()
		return a.Leave(ctx)
	})
	return nil
}
