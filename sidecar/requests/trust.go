package requests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/checkup"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/member"
)

// checkTime limits the check of all new servers of a request.
const checkTime = 15 * time.Second

// Trusted returns the servers that commands have trusted.
func (s *Handlers) Trusted() []policy.TrustedServer {
	return append([]policy.TrustedServer{}, s.Specs().Trusted...)
}

// Trust lets servers receive passwords. The caller has checked who asks.
func (s *Handlers) Trust(ctx context.Context, r api.TrustRequest) error {
	if err := checkKeys(r.Servers); err != nil {
		return err
	}
	return s.commit(ctx, "trust the servers", ledger.Command{By: r.By, Trust: &ledger.Trust{Servers: r.Servers}})
}

// checkKeys makes sure that the audit log names the keys that are really trusted.
func checkKeys(servers []policy.TrustedServer) error {
	for _, server := range servers {
		if server.Server == "" {
			return fmt.Errorf("%w: each trusted server needs an address (host:port)", api.ErrBadInput)
		}
		for _, k := range server.Keys {
			switch fingerprint, err := session.Fingerprint(k.PEM); {
			case err != nil:
				return fmt.Errorf("%w: the key of %s: %w", api.ErrBadInput, server.Server, err)
			case fingerprint != k.Fingerprint:
				return fmt.Errorf("%w: the key of %s has the fingerprint %s", api.ErrBadInput, server.Server, fingerprint)
			}
		}
	}
	return nil
}

// AssumeTrust lets the leader trust servers for the checks of one request. The caller has checked
// who asks.
func (s *Handlers) AssumeTrust(servers []policy.TrustedServer, by string) (end func(), _ error) {
	t := s.Leading()
	if t == nil {
		return nil, s.FollowerError("check the servers")
	}
	if err := checkKeys(servers); err != nil {
		return nil, err
	}
	for _, server := range servers {
		text := fmt.Sprintf("%s may receive passwords during the checks of one request.", server.Server)
		for _, k := range server.Keys {
			text += " Its key is " + k.Fingerprint + "."
		}
		t.Recorder.Add(event.Event{Kind: event.ConfigChanged, Server: server.Server, By: by, Message: text,
			Title: "Trusted " + string(server.Server) + " for a check"})
	}
	return s.Settings.AssumeTrust(servers), nil
}

// CheckServers reads the keys of servers, or tests the login there.
func (s *Handlers) CheckServers(ctx context.Context, r api.CheckRequest, mayTrust bool) (api.CheckReply, error) {
	t, state, cfg := s.Leading(), s.Ports.Consensus.State(), s.Settings.Current()
	reply := api.CheckReply{Servers: make([]api.ServerCheck, len(r.Servers))}
	if r.Cluster != "" {
		r.Account = state.Spec(r.Cluster).Account
	}
	switch _, hasAccount := cfg.MySQL.Accounts[r.Account]; {
	case t == nil:
		return reply, s.FollowerError("check the servers")
	case r.Cluster != "" && !state.Specs.Has(r.Cluster):
		return reply, member.NoClusterError(state.Specs, r.Cluster)
	case r.Account != "" && !hasAccount:
		return reply, fmt.Errorf("%w: %.60q is not defined in mysql.accounts", api.ErrBadInput, r.Account)
	case slices.Contains(r.Servers, ""):
		return reply, fmt.Errorf("%w: an address is empty", api.ErrBadInput)
	case !state.Has(ledger.FeatureTrust):
		reply.WhyNoTrust = "trusted servers need a newer data format than the fleet uses; " + ledger.ErrOldFormat.Error()
	}
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	var checking sync.WaitGroup
	limit, settings := make(async.Limit, checkup.MaxExaminations), s.Ports.LoginOf(r.Account)
	for n, a := range r.Servers {
		check := &reply.Servers[n]
		// The checks of another request may assume more, so the answer comes from the ledger.
		trusted, isTrusted := state.Specs.Trusted.Find(a)
		record := state.Clusters[r.Cluster].Records.Of(a)
		*check = api.ServerCheck{Server: a, IsListed: isTrusted || cfg.FileLists(a), IsMember: isMember(state, r.Cluster, a)}
		if mayContact := cfg.Allows(a) || cfg.Lists(a); !mayContact && (r.LogIn || !mayTrust) {
			check.Error = fmt.Sprintf("discovery.allow on %s does not cover it, and it is not trusted", s.Settings.Node)
			continue
		}
		if !cfg.Lists(a) && (r.LogIn || !mayTrust) {
			t.Recorder.Add(event.Event{Kind: event.ConfigChanged, Server: a, By: r.By, Title: "Checked " + string(a),
				Message: fmt.Sprintf("Connected to %s for a check. That server is not trusted.", a)})
		}
		checking.Go(func() {
			if end, ok := limit.Take(ctx); ok {
				defer end()
			}
			if r.LogIn {
				noteLogin(check, examineOnce(ctx, a, settings), record.Identity)
			} else {
				readKey(ctx, check, *settings, trusted.Keys)
			}
		})
	}
	checking.Wait()
	return reply, nil
}

// isMember includes the seeds of a cluster that Remora could not read yet.
func isMember(state *ledger.State, cluster string, a topology.Addr) bool {
	c := state.Clusters[cluster]
	return slices.Contains(c.Servers, a) || (c.Route.Epoch == 0 && slices.Contains(state.Spec(cluster).Seeds, a))
}

func readKey(ctx context.Context, check *api.ServerCheck, settings session.Config, trusted []policy.ServerKey) {
	settings.TrustedKeys = func(topology.Addr) string { return config.PEMOf(trusted) }
	key, err := session.ReadKey(ctx, check.Server, &settings)
	if err != nil {
		check.Error = topology.ErrorText(err)
		return
	}
	check.Key, check.NeedsKey = policy.ServerKey{Fingerprint: key.Fingerprint, PEM: key.PEM}, key.IsNeeded
}

func examineOnce(ctx context.Context, a topology.Addr, settings *session.Config) doctor.Server {
	servers := mysql.NewServers(settings, nil)
	defer servers.Close()
	return servers.Examine(ctx, a)
}

func noteLogin(check *api.ServerCheck, found doctor.Server, known topology.Identity) {
	check.Error = found.Error
	if found.SessionsRefused != "" {
		check.Error = cmp.Or(found.Error, "after its next start it would not get the password, because "+found.SessionsRefused)
	}
	hasData := found.State != nil && !found.State.Executed.Empty()
	check.IsMember = check.IsMember && hasData && known.Matches(found.State)
	check.IsWritable = found.State.Writable()
	if found.State != nil {
		check.UnnamedReplicas = found.State.UnnamedReplicas
	}
	check.Related = xslices.Filter(checkup.ReportedBy(found.State), func(a topology.Addr) bool { return a != "" })
}
