package server

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/xslices"
)

// pairingRoutes are all that an invitation permits.
func (s *server) pairingRoutes() []route {
	return []route{
		{api.GetPairing.Endpoint, onLeader(s, func(r *http.Request, _ none) (any, error) { return s.pairing(r) })},
		{api.Pair.Endpoint, onLeader(s, s.pair)},
	}
}

// pairing describes this site. An invitation is valid only for the cluster in its name.
func (s *server) pairing(r *http.Request) (p api.Pairing, err error) {
	cluster := r.PathValue("cluster")
	if c := callerOf(r); c.role == access.Pair && c.name != "token "+api.InvitationToken(cluster) {
		return p, fmt.Errorf("%w: %s is not an invitation for this cluster", api.ErrForbidden, c.name)
	}
	p.Snapshot, _, err = s.node.Topology(cluster)
	if err != nil {
		return p, err
	}
	status, config := s.node.Status(), s.node.Config()
	c, _ := xslices.Find(status.Clusters, func(c api.ClusterStatus) bool { return c.Name == cluster })
	p.IsActive = c.Primary != "" && (c.Site == nil || c.Site.State == model.SiteActive)
	p.Version, p.Cluster, p.Voters = config.Version, config.Clusters[cluster], []api.PairingVoter{}
	for _, n := range status.Nodes {
		if n.Membership == "voter" {
			p.Voters = append(p.Voters, api.PairingVoter{Name: n.Name, API: n.API})
		}
	}
	return p, nil
}

// pair makes another site the standby of this one. It changes only the upstream of the cluster,
// replaces the token of the other site, and ends the invitation.
func (s *server) pair(r *http.Request, q api.PairRequest) (any, error) {
	cluster := r.PathValue("cluster")
	own, err := s.pairing(r)
	if err != nil {
		return nil, err
	}
	if !own.IsActive {
		return nil, api.Refusef("cannot pair cluster %s: this site does not accept writes", cluster)
	}
	if err := own.Cluster.Upstream.CheckReplacement(q.Site, q.Servers); err != nil {
		return nil, api.Refusef("cannot pair cluster %s: the active site %s", cluster, err)
	}
	token := api.TokenRequest{Name: api.SiteToken(cluster), Role: string(access.Site), By: q.By}
	if err := s.refuseTokens(token.Name); err != nil {
		return nil, err
	}
	if primary := s.firstPrimary(q.Servers); primary != "" {
		return nil, api.Refusef("cannot pair cluster %s: %s is a primary of the active site", cluster, primary)
	}
	change := q.Configuration(cluster, own, policy.RoleActive)
	trial := change
	trial.DryRun = true
	if _, err := s.node.Configure(r.Context(), trial); err != nil || q.DryRun {
		return api.TokenReply{}, err
	}
	// The invitation ends first, so that only one request can use it.
	err = s.node.RevokeToken(r.Context(), api.InvitationToken(cluster))
	needsNoInvitation := callerOf(r).role != access.Pair && errors.Is(err, api.ErrNotFound)
	if err != nil && !needsNoInvitation {
		return nil, err
	}
	if _, err := s.node.Configure(r.Context(), change); err != nil {
		return nil, err
	}
	if err := s.node.RevokeToken(r.Context(), token.Name); err != nil && !errors.Is(err, api.ErrNotFound) {
		return nil, err
	}
	return s.createToken(r, token)
}

// firstPrimary returns one of the servers that is the primary of a cluster here, if there is any.
// Remora does not manage the servers of another site, so that cluster could not fail over.
func (s *server) firstPrimary(servers []topology.Addr) topology.Addr {
	c, _ := xslices.Find(s.node.Status().Clusters, func(c api.ClusterStatus) bool { return slices.Contains(servers, c.Primary) })
	return c.Primary
}
