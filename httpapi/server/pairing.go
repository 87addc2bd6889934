package server

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/xslices"
)

// pairingRoutes are all that an invitation permits.
func (s *server) pairingRoutes() []route {
	return []route{
		{api.GetPairing, onLeader(s, func(r *http.Request, _ none) (any, error) { return s.pairing(r) })},
		{api.Pair, onLeader(s, s.pair)},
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
	_, err = s.node.Configure(r.Context(), q.Configuration(cluster, own, policy.RoleActive))
	if err != nil || q.DryRun {
		return api.TokenReply{}, err
	}
	for _, name := range []string{token.Name, api.InvitationToken(cluster)} {
		exists := slices.ContainsFunc(s.tokens(), func(t api.TokenStatus) bool { return t.Name == name })
		if !exists {
			continue
		}
		if err := s.node.RevokeToken(r.Context(), name); err != nil {
			return nil, err
		}
	}
	return s.createToken(r, token)
}
