package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/internal/kv/consul"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/publish"
)

const (
	// announceEvery is how often a sidecar registers itself and looks for others while it joins.
	announceEvery = time.Second
	announceTTL   = 30 * time.Second
)

// join returns the nodes of the fleet, including this one. It uses the saved list in the data
// directory if there is one, so a change in Consul cannot change the fleet. Otherwise it waits
// until the expected number of sidecars has registered.
func join(ctx context.Context, cfg *config.Config, agents []publish.Agent, log *slog.Logger) ([]config.Node, error) {
	if file := nodesFile(cfg); file != "" {
		nodes, err := readNodes(file)
		if err == nil && slices.Contains(nodes, cfg.Self()) {
			if err = config.CheckNodes(cfg, nodes); err == nil {
				return nodes, nil
			}
			return nil, fmt.Errorf("read %s: %w; to join again, delete this file", file, err)
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		if err == nil {
			return nil, fmt.Errorf("%s has no entry for node %s that matches the `join` addresses in the configuration. To "+
				"join again, delete this file", file, cfg.Node)
		}
	}
	for lastState := ""; ; {
		nodes, err := findNodes(ctx, cfg, agents)
		if err == nil {
			err = config.CheckNodes(cfg, nodes)
		}
		switch {
		case err == nil && len(nodes) == cfg.Join.Expect:
			return nodes, nil
		case err == nil && len(nodes) > cfg.Join.Expect:
			return nil, fmt.Errorf("join: %d sidecars are registered as service %s, but join.expect is %d. Registered "+
				"sidecars: %s. Deregister those that belong to other installations, or correct join.expect", len(nodes), cfg.Join.Service, cfg.Join.Expect, names(nodes))
		case err == nil:
			err = fmt.Errorf("%d of %d sidecars have registered: %s", len(nodes), cfg.Join.Expect, names(nodes))
		}
		if now := err.Error(); now != lastState {
			lastState = now
			log.Info("waiting for other sidecars", "service", cfg.Join.Service, "state", lastState)
		}
		if !async.Sleep(ctx, announceEvery) {
			return nil, fmt.Errorf("join: %w: %w", ctx.Err(), err)
		}
	}
}

// findNodes registers this node and lists all registered nodes. It uses the first agent that
// answers.
func findNodes(ctx context.Context, cfg *config.Config, agents []publish.Agent) ([]config.Node, error) {
	var errs []error
	for _, agent := range agents {
		err := announce(ctx, cfg, agent)
		if err == nil {
			var members []consul.Member
			if members, err = agent.Members(ctx, cfg.Join.Service); err == nil {
				return nodesOf(members), nil
			}
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// announce registers this sidecar with the addresses that others need.
func announce(ctx context.Context, cfg *config.Config, agent publish.Agent) error {
	self := cfg.Self()
	api, err := topology.ParseAddr(self.API)
	if err != nil {
		return fmt.Errorf("join.api: %w", err)
	}
	tags := []string{"node=" + self.Name, "raft=" + self.Raft}
	if self.Witness {
		tags = append(tags, "witness")
	}
	return agent.Register(ctx, "sidecar-"+self.Name, []consul.Service{{
		Name: cfg.Join.Service, Addr: api, Tags: tags, Health: consul.Passing, TTL: announceTTL,
	}})
}

// nodesOf reads the nodes from their registrations, sorted by name. Two agents may know the same
// node.
func nodesOf(members []consul.Member) []config.Node {
	var nodes []config.Node
	for _, m := range members {
		n := config.Node{API: string(m.Addr), Witness: slices.Contains(m.Tags, "witness")}
		for _, tag := range m.Tags {
			switch key, value, _ := strings.Cut(tag, "="); key {
			case "node":
				n.Name = value
			case "raft":
				n.Raft = value
			}
		}
		gone := m.Health == consul.Critical // not updated for announceTTL
		if !gone && n.Name != "" && n.Raft != "" && !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b config.Node) int { return strings.Compare(a.Name, b.Name) })
	return nodes
}

func names(nodes []config.Node) string {
	return xslices.Join(nodes, ", ", func(n config.Node) string {
		return fmt.Sprintf("%s (%s)", n.Name, n.API)
	})
}

func readNodes(file string) (nodes []config.Node, err error) {
	raw, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(raw, &nodes); err != nil {
		return nil, fmt.Errorf("read %s: %w; to join again, delete this file", file, err)
	}
	return nodes, nil
}

// nodesFile returns the path of the saved list of nodes; empty without a data directory.
func nodesFile(cfg *config.Config) string {
	if cfg.DataDir == "" {
		return ""
	}
	return filepath.Join(cfg.DataDir, "nodes.json")
}

// saveNodes saves the nodes of the fleet for the next start. Call it after Raft has locked the data
// directory.
func saveNodes(cfg *config.Config) error {
	file := nodesFile(cfg)
	if file == "" {
		return nil
	}
	return atomicfile.WriteJSON(file, 0o600, cfg.Nodes)
}

// announceAll keeps this sidecar registered until ctx ends.
func (s *Sidecar) announceAll(ctx context.Context, agents []publish.Agent) {
	for ; ctx.Err() == nil; async.Sleep(ctx, announceTTL/3) {
		for _, agent := range agents {
			err := announce(ctx, &s.cfg, agent)
			if err == nil {
				break
			}
			s.log.Debug("sidecar not registered in Consul", "error", err)
		}
	}
}
