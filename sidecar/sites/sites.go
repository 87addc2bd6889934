package sites

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

// siteClients asks the fleets of other sites. It is safe for concurrent use.
type siteClients struct {
	cfg   *config.Config
	state func() *ledger.State
	dial  func(ctx context.Context, network, address string) (net.Conn, error)
	log   *slog.Logger

	mu    sync.Mutex
	links map[string]*siteLink // by cluster
}

// New returns clients that connect to nothing yet.
func New(cfg *config.Config, state func() *ledger.State,
	dial func(ctx context.Context, network, address string) (net.Conn, error), log *slog.Logger) *siteClients {
	return &siteClients{cfg: cfg, state: state, dial: dial, log: log, links: map[string]*siteLink{}}
}

// siteLink is the connection to one site.
type siteLink struct {
	method    access.Method
	fleet     *access.Fleet
	transport *http.Transport
	next      int // the index of the voter that gets the next request
	made      time.Time
}

// linkKeptFor is the age from which a failed link reads the file of its authority again.
const linkKeptFor = 10 * time.Second

// Ask asks one voter of a site, which forwards the request to its leader. After an error, the next
// request goes to another voter.
func (c *siteClients) Ask(ctx context.Context, name, cluster string, hasNews bool) (reply model.SiteReport,
	err error) {
	site, err := c.find(name, cluster)
	if err != nil {
		return reply, err
	}
	link, err := c.link(cluster, site.method)
	if err != nil {
		return reply, fmt.Errorf("site %s: %w", name, err)
	}
	client := api.NewClient(link.fleet.URL(site.api[link.next%len(site.api)]), site.token, link.transport)
	if reply, err = client.SiteReport(ctx, cluster, api.SiteQuestion{HasNews: hasNews}); err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		next := *link
		next.next++
		if time.Since(link.made) > linkKeptFor {
			link.transport.CloseIdleConnections()
			next.fleet = nil
		}
		c.links[cluster] = &next
	}
	return reply, err
}

// otherFleet is what a request to another site needs. It has at least one address.
type otherFleet struct {
	api    []string
	token  string
	method access.Method
}

// find takes the fleet of a paired site from the ledger, and any other from the file.
func (c *siteClients) find(name, cluster string) (otherFleet, error) {
	if state := c.state(); state.Spec(cluster).Upstream.Paired {
		link := state.SiteLinks[cluster]
		if len(link.API) == 0 {
			return otherFleet{}, errors.New("this fleet has no token for it; pair the sites again")
		}
		addrs := xslices.Map(link.API, func(a topology.Addr) string { return string(a) })
		return otherFleet{addrs, link.Token, access.Method{Authority: link.CA}}, nil
	}
	site := c.cfg.Current().Sites[name]
	if len(site.API) == 0 {
		return otherFleet{}, fmt.Errorf("the configuration file of %s does not define sites.%s", c.cfg.Node, name)
	}
	token, err := site.Token.Read()
	if err != nil {
		return otherFleet{}, fmt.Errorf("sites.%s: %w", name, err)
	}
	return otherFleet{site.API, token, access.Method{Files: access.Files{CA: site.CA}}}, nil
}

func (c *siteClients) link(cluster string, method access.Method) (*siteLink, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.links[cluster]
	if old != nil && old.fleet != nil && old.method == method {
		return old, nil
	}
	fleet, err := access.New(access.Settings{Method: method}, c.log)
	if err != nil {
		return nil, err
	}
	link := &siteLink{method: method, fleet: fleet, transport: fleet.Transport(c.dial), made: time.Now()}
	c.links[cluster] = link
	if old != nil {
		link.next = old.next
	}
	return link, nil
}
