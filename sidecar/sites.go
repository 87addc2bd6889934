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

// ExchangeSiteReport takes the report of the other site about a cluster, and returns that of this
// one.
func (s *Sidecar) ExchangeSiteReport(_ context.Context, cluster string, r failover.SiteReport) (failover.SiteReport,
	error) {
	ctl, err := s.controller(cluster)
	if err != nil {
		return failover.SiteReport{}, err
	}
	return ctl.ExchangeSiteReport(r)
}

// siteClients sends reports to the fleets of other sites. It is safe for concurrent use.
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

// tell sends a report to one voter of a site, which forwards it to its leader. After an error, the
// next report goes to another voter.
func (c *siteClients) tell(ctx context.Context, name, cluster string, r failover.SiteReport) (reply failover.SiteReport,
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
	if reply, err = client.ExchangeSiteReport(ctx, cluster, r); err != nil {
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
