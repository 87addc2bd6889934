package offline

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/sidecar/checkup"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader"
)

// LoginCheck indicates whether Remora can log in to a server, now and after a restart of the
// server.
type LoginCheck struct {
	Cluster string        `json:"cluster"`
	Server  topology.Addr `json:"server"`
	// Refused is why Remora does not send its password to this server, or will not do so after a
	// restart of the server.
	Refused string `json:"refused,omitempty"`
	Error   string `json:"error,omitempty"` // why the check failed
	// Unsupported is the reason why Remora cannot manage the server.
	Unsupported string `json:"unsupported,omitempty"`
	// Denied is true if the server refused the login. Then Error has its message.
	Denied bool `json:"denied,omitempty"`
}

// CheckLogins logs in to the seeds and to all servers that replicate with them. Servers that were
// not checked when ctx ends have an error.
func CheckLogins(ctx context.Context, cfg *config.Config) ([]LoginCheck, error) {
	cfg = cfg.Trusting(knownSpecs(cfg).Trusted)
	names := slices.Sorted(maps.Keys(cfg.Clusters))
	found := make([][]LoginCheck, len(names))
	slots := make(chan struct{}, checkup.MaxExaminations)
	var checking sync.WaitGroup
	defer checking.Wait()
	for i, name := range names {
		adapter, err := cfg.Login(cfg.MySQL.For(cfg.Clusters[name].Account), cfg.Clusters[name].Policy.Detection)
		if err != nil {
			return nil, err
		}
		checking.Go(func() {
			servers := mysql.NewServers(adapter, nil)
			defer servers.Close()
			found[i] = checkCluster(ctx, cfg, name, servers, slots)
		})
	}
	checking.Wait()
	return slices.Concat(found...), nil
}

// CheckProxy logs in to this node's ProxySQL and returns why that failed. The result is empty if it
// succeeded or the node is a witness.
func CheckProxy(ctx context.Context, cfg *config.Config) (string, error) {
	if cfg.Self().Witness {
		return "", nil
	}
	adapter, err := cfg.ProxySQL.Adapter()
	if err != nil {
		return "", err
	}
	admin := proxysql.New(adapter, nil, nil)
	defer admin.Close()
	return admin.Examine(ctx).Error, nil
}

// checkCluster checks the seeds, then the servers that they report, and so on.
func checkCluster(ctx context.Context, c *config.Config, name string, servers leader.Examiner,
	slots chan struct{}) (all []LoginCheck) {
	policy, known := c.Clusters[name].Policy, map[topology.Addr]bool{}
	for next := c.Clusters[name].Seeds; len(next) > 0; {
		found := make([]doctor.Server, len(next))
		var asking sync.WaitGroup
		for i, a := range next {
			known[a] = true
			asking.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				ctx, cancel := context.WithTimeout(ctx, checkup.ServerTimeout)
				defer cancel()
				found[i] = servers.Examine(ctx, a)
			})
		}
		asking.Wait()
		next = nil
		for _, s := range found {
			all = append(all, LoginCheck{Cluster: name, Server: s.Addr, Refused: s.SessionsRefused, Error: s.Error,
				Denied: s.Denied, Unsupported: whyUnsupported(s, c.MySQL.For(c.Clusters[name].Account))})
			for _, a := range checkup.ReportedBy(s.State) {
				if !known[a] && !slices.Contains(next, a) && c.Discovery.Allows(a) && !policy.Server(a).Ignore {
					next = append(next, a)
				}
			}
		}
	}
	return all
}

func whyUnsupported(s doctor.Server, accounts *config.MySQL) string {
	if s.State == nil {
		return ""
	}
	if s.State.Group != "" {
		return model.RefuseGroupMember(s.Addr, s.State.Group).String()
	}
	if err := accounts.CheckReplicationAccount(s.State.Flavor == string(gtid.MariaDB)); err != nil {
		return err.Error()
	}
	return ""
}
