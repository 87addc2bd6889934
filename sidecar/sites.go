package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/internal/access"
	"github.com/remora-ha/remora/sidecar/config"
)

// SiteReport returns the report of this site about a cluster. The error does not reveal which
// other clusters exist.
func (s *Sidecar) SiteReport(_ context.Context, cluster string, q api.SiteQuestion) (failover.SiteReport, error) {
	if s.Specs().Clusters[cluster].Upstream.Site == "" {
		return failover.SiteReport{}, fmt.Errorf("%w: no cluster %q has an upstream.site here", api.ErrNotFound, cluster)
	}
	ctl, err := s.controller(cluster)
	if err != nil {
		return failover.SiteReport{}, err
	}
	return ctl.SiteReport(q.HasNews)
}

// siteClients asks the fleets of other sites. It is safe for concurrent use.
type siteClients struct {
	cfg *config.Config
	log *slog.Logger

	mu    sync.Mutex
	links map[string]*siteLink // by the name of the site
}

// siteLink is the connection to one site.
type siteLink struct {
	fleet     *access.Fleet
	transport *http.Transport
	next      int // the index of the voter that gets the next request
	made      time.Time
}

// linkKeptFor is the age from which a failed link reads the file of its authority again.
const linkKeptFor = 10 * time.Second

// ask asks one voter of a site, which forwards the request to its leader. After an error, the next
// request goes to another voter.
func (c *siteClients) ask(ctx context.Context, name, cluster string, hasNews bool) (reply failover.SiteReport,
	err error) {
	site := c.cfg.Current().Sites[name]
	if len(site.API) == 0 {
		return reply, fmt.Errorf("the configuration file of %s does not define sites.%s", c.cfg.Node, name)
	}
	token, tokenErr := site.Token.Read()
	link, err := c.link(name, site)
	if err := errors.Join(tokenErr, err); err != nil {
		return reply, fmt.Errorf("sites.%s: %w", name, err)
	}
	client := api.NewClient(link.fleet.URL(site.API[link.next%len(site.API)]), token, link.transport)
	if reply, err = client.SiteReport(ctx, cluster, api.SiteQuestion{HasNews: hasNews}); err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		next := *link
		if next.next++; time.Since(link.made) > linkKeptFor {
			link.transport.CloseIdleConnections()
			next.fleet = nil
		}
		c.links[name] = &next
	}
	return reply, err
}

func (c *siteClients) link(name string, site config.Site) (*siteLink, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.links[name]
	if old != nil && old.fleet != nil {
		return old, nil
	}
	fleet, err := access.New(access.Settings{Method: access.Method{Files: access.Files{CA: site.CA}}}, c.log)
	if err != nil {
		return nil, err
	}
	link := &siteLink{fleet: fleet, transport: fleet.Transport(dialPeer), made: time.Now()}
	if c.links[name] = link; old != nil {
		link.next = old.next
	}
	return link, nil
}
