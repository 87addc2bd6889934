package sidecar

import (
	"fmt"
	"log/slog"

	"github.com/remora-ha/remora/kv/consul"
	"github.com/remora-ha/remora/kv/zookeeper"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/publish"
	"github.com/remora-ha/remora/templates"
)

// openStores creates the publishers and renderers. They connect later.
func openStores(cfg *config.Config, ports *external.Ports, log *slog.Logger) error {
	for i := range cfg.Consul {
		store, err := openStore(&cfg.Consul[i])
		if err != nil {
			return err
		}
		ports.Stores = append(ports.Stores, store)
	}
	for _, z := range cfg.ZooKeeper {
		adapter, err := z.Adapter()
		if err != nil {
			return fmt.Errorf("zookeeper %s: %w", z.Name, err)
		}
		ports.Stores = append(ports.Stores, publish.Store{Name: z.Name, Agents: []publish.Agent{zookeeper.New(adapter)}})
	}
	for i := range cfg.Templates {
		r, err := openTemplate(&cfg.Templates[i], cfg, log.With("part", "templates"))
		if err != nil {
			return fmt.Errorf("templates: %s: %w", cfg.Templates[i].Destination, err)
		}
		ports.Renderers = append(ports.Renderers, r)
	}
	return nil
}

// openStore creates the publishers of one Consul cluster.
func openStore(s *config.Consul) (publish.Store, error) {
	store := publish.Store{Name: s.Name}
	token, err := s.Token.Read()
	if err != nil {
		return store, fmt.Errorf("consul %s: token: %w", s.Name, err)
	}
	for _, a := range s.Addresses {
		p, err := consul.New(s.Adapter(a, token))
		if err != nil {
			return store, err
		}
		store.Agents = append(store.Agents, p)
	}
	return store, nil
}

// openTemplate creates the renderer of one file.
func openTemplate(t *config.Template, c *config.Config, log *slog.Logger) (publish.Renderer, error) {
	cfg, err := t.Adapter(c, log)
	if err != nil {
		return nil, err
	}
	s, _ := c.ConsulNamed(t.Consul)
	cfg.Consul.Token, err = s.Token.Read()
	if err != nil {
		return nil, fmt.Errorf("consul %s: token: %w", s.Name, err)
	}
	return templates.New(cfg)
}
