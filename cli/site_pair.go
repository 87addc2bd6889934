package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	invitationLasts                  = time.Hour
	largestInvitation textfile.Limit = 1
	proxyClientPort                  = "6033"
)

// siteCard is what the other site must know about one site, except for its servers.
type siteCard struct {
	policy.SiteLink
	Proxies []topology.Addr `json:"proxies"`
}

// invitation lets `remora site join` pair one cluster of the active site, and nothing else.
type invitation struct {
	siteCard
	Cluster string `json:"cluster"`
	Standby string `json:"standby"` // the name of the invited site
}

func proxiesFlag(c *cobra.Command, to *[]string) {
	c.Flags().StringSliceVar(to, "proxies", nil, "this site's ProxySQLs as `HOST:PORT,...`, to which the other site "+
		"forwards writes; or 'none' (default: port "+proxyClientPort+" of each voter)")
}

func (a *app) siteInviteCommand() *cobra.Command {
	var proxies []string
	c := &cobra.Command{
		Use: "invite CLUSTER STANDBY_NAME", Short: "Print an invitation for a standby site",
		Long: "Run this on a voter of the active site, and pass the output to `remora site join` at the standby.\n" +
			"Whoever has it can become the standby, so keep it secret. It ends with the join, or after an hour.",
		Example: "  (umask 077; remora site invite main west > invitation)", Args: takes("CLUSTER", "STANDBY_NAME"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			own := &pairedSite{fleet: f, cluster: args[0], name: "this site"}
			if err := a.describeSite(ctx, own, proxies); err != nil {
				return err
			}
			if !own.state.IsActive {
				return refusePairing("this site does not accept writes; run the command at the active site")
			}
			token, err := own.replaceToken(ctx, api.TokenRequest{Name: api.InvitationToken(own.cluster),
				Role: string(access.Pair), Expires: time.Now().Add(invitationLasts), By: a.user()})
			if err != nil {
				return err
			}
			own.card.Token = token
			a.showOnStderr(func(p *page) {
				p.say(0, plain, "Copy the invitation to a voter of %s, and run this there within an hour:", args[1])
				p.say(2, plain, "remora site join %s NAME_OF_THE_ACTIVE_SITE FILE", own.cluster)
			})
			return json.NewEncoder(a.out).Encode(invitation{own.card, own.cluster, args[1]})
		}),
	}
	proxiesFlag(c, &proxies)
	return c
}

func (a *app) siteJoinCommand() *cobra.Command {
	var proxies []string
	var isDryRun bool
	c := &cobra.Command{
		Use: "join CLUSTER ACTIVE_NAME FILE", Short: "Make this site the standby of another one",
		Long: "Run this on a voter of the standby, with the output of `remora site invite` in FILE. It checks both\n" +
			"fleets, and gives each the servers, the proxies, the CA and a token of the other. The fleets store\n" +
			"that, so no file changes. But discovery.allow must cover the hosts of the other site.\n\n" +
			"Repeat both commands after you have changed the servers, the voters or the secret of a site.",
		Example: "  remora site join main east invitation", Args: takes("CLUSTER", "ACTIVE_NAME", "FILE"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			in, err := readInvitation(args[2], args[0])
			if err != nil {
				return err
			}
			f.timeout = max(f.timeout, slowRequest)
			standby := &pairedSite{fleet: f, cluster: in.Cluster, name: in.Standby, role: policy.RoleStandby}
			active := &pairedSite{card: in.siteCard, cluster: in.Cluster, name: args[1], role: policy.RoleActive}
			active.fleet, err = fleetOf(in.SiteLink, f.timeout)
			if err != nil {
				return err
			}
			if err := errors.Join(a.describeSite(ctx, standby, proxies), active.read(ctx)); err != nil {
				return err
			}
			if err := a.checkPair(ctx, active, standby); err != nil {
				return err
			}
			if isDryRun {
				return a.done("%s can become the standby of %s. Nothing was changed.", standby.name, active.name)
			}
			if err := a.pair(ctx, active, standby); err != nil {
				return fmt.Errorf("%w\nthe pairing is incomplete; run `remora site invite` and this command again", err)
			}
			return a.done("%s is now the standby of %s. `remora status` shows when it follows.", standby.name, active.name)
		}),
	}
	proxiesFlag(c, &proxies)
	c.Flags().BoolVar(&isDryRun, "dry-run", false, "run the checks, without changing anything")
	return c
}

func (a *app) siteUnpairCommand() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "unpair CLUSTER", Short: "Let the active site forget its standby",
		Long: "Run this at the active site after you have released the standby, or have lost it for good. This\n" +
			"site then no longer learns of a takeover there.", Args: takes("CLUSTER"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			own := &pairedSite{fleet: f, cluster: args[0], name: "this site"}
			if err := own.read(ctx); err != nil {
				return err
			}
			spec := own.state.Cluster
			switch {
			case !spec.Upstream.Paired:
				return refusePairing("`remora site join` has not paired this cluster; see its `upstream` in the file")
			case !own.state.IsActive:
				return refusePairing("this site is not active; see docs/optional/standby.md#give-up-a-standby")
			case !yes:
				question := fmt.Sprintf("If site %s takes over later, both sites accept writes. Continue? [y/N] ",
					spec.Upstream.Site)
				if err := a.confirm("end of the pairing", question, "y", "yes"); err != nil {
					return err
				}
			}
			return a.unpair(ctx, own)
		}),
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

// unpair keeps ignoring the servers of the standby, because its top server may still be a replica.
func (a *app) unpair(ctx context.Context, own *pairedSite) error {
	spec := own.state.Cluster
	standby := spec.Upstream
	spec.Policy, spec.Upstream = spec.Policy.Excluding(standby), policy.Upstream{}
	r := api.ConfigRequest{Clusters: map[string]policy.Cluster{own.cluster: spec}, Version: own.state.Version,
		By: a.user()}
	own.fleet.timeout = max(own.fleet.timeout, slowRequest)
	if _, err := api.SetConfig.Send(ctx, own.fleet.ask("end the pairing"), r); err != nil {
		return err
	}
	if err := own.revokeToken(ctx, api.SiteToken(own.cluster)); err != nil {
		return err
	}
	return a.done("This site no longer knows site %s. New rules in the policy ignore its servers. Remove its hosts from "+
		"discovery.allow before the next `remora config apply`, which deletes these rules.", standby.Site)
}

func refusePairing(format string, args ...any) error {
	return refuseOverride(fmt.Sprintf(format, args...))
}

func readInvitation(file, cluster string) (in invitation, err error) {
	text, err := textfile.Read(file, largestInvitation)
	if err != nil {
		return in, fmt.Errorf("cannot read the invitation: %w", err)
	}
	if err := textfile.Check(file, text); err != nil {
		return in, err
	}
	err = json.NewDecoder(strings.NewReader(text)).Decode(&in)
	switch {
	case err != nil || len(in.API) == 0 || in.CA == "" || in.Token == "": // the error could quote the token
		return in, fmt.Errorf("%s is not the output of `remora site invite`", file)
	case in.Cluster != cluster:
		return in, fmt.Errorf("the invitation is for cluster %.60q; both sites need the same name", in.Cluster)
	}
	return in, nil
}

func fleetOf(link policy.SiteLink, timeout time.Duration) (*fleet, error) {
	members, err := access.New(access.Settings{Method: access.Method{Authority: link.CA}}, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	return &fleet{nodes: xslices.Map(link.API, func(a topology.Addr) string { return string(a) }), token: link.Token,
		transport: members.Transport((&net.Dialer{Timeout: 5 * time.Second}).DialContext), scheme: "https://",
		timeout: timeout, advice: "this host must reach the API of the other site"}, nil
}

// pairedSite is one of the two sites during a pairing.
type pairedSite struct {
	fleet         *fleet
	cluster, name string
	role          policy.UpstreamRole
	card          siteCard

	state api.Pairing
}

func (s *pairedSite) read(ctx context.Context) (err error) {
	s.state, err = api.GetPairing.Send(ctx, s.fleet.ask("read the state of "+s.name), s.cluster)
	if errors.Is(err, api.ErrUnauthorized) && s.role == policy.RoleActive {
		return errors.New("the invitation has expired, or was used or replaced; run `remora site invite` again")
	}
	return err
}

// servers returns those of the site itself.
func (s *pairedSite) servers() (list []topology.Addr) {
	spec := s.state.Cluster
	rules := spec.Policy.Excluding(spec.Upstream)
	for _, server := range s.state.Snapshot.Servers {
		isOtherTop := s.state.IsActive && server.State != nil && server.State.Upstream != nil
		if !rules.Server(server.Addr).Ignore && !isOtherTop {
			list = append(list, server.Addr)
		}
	}
	return list
}

// describeSite reads the fleet of this host, and fills its card except for the token.
func (a *app) describeSite(ctx context.Context, s *pairedSite, proxies []string) error {
	if a.configFile() == "" {
		return errNoConfig
	}
	cfg, err := a.readClientConfig(a.configFile())
	if err != nil {
		return err
	}
	cfg.Nodes = nil // the file may not list all voters
	ca, err := authorities(cfg)
	if err != nil {
		return fmt.Errorf("cannot pair this site: %w", err)
	}
	if err := s.read(ctx); err != nil {
		return err
	}
	s.card.CA = string(ca)
	var usual []string
	for _, n := range s.state.Voters {
		s.card.API = append(s.card.API, topology.Addr(n.API))
		if slices.ContainsFunc(s.state.Snapshot.Proxies, func(p topology.Proxy) bool { return p.Node == n.Name }) {
			usual = append(usual, net.JoinHostPort(topology.Addr(n.API).Host(), proxyClientPort))
		}
	}
	switch strings.Join(proxies, ",") {
	case "none":
		return nil
	case "":
		proxies = usual
	}
	for _, text := range proxies {
		addr, err := topology.ParseAddr(text)
		if err != nil {
			return fmt.Errorf("--proxies: %w", err)
		}
		s.card.Proxies = append(s.card.Proxies, addr)
	}
	return reachProxies(ctx, s.card.Proxies)
}

func reachProxies(ctx context.Context, proxies []topology.Addr) error {
	for _, addr := range proxies {
		conn, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, "tcp", string(addr))
		if err != nil {
			return refusePairing("no ProxySQL accepts clients at %s (%v); name the right addresses with --proxies", addr, err)
		}
		_ = conn.Close()
	}
	return nil
}

func (a *app) checkPair(ctx context.Context, active, standby *pairedSite) error {
	switch {
	case !active.state.IsActive:
		return refusePairing("%s is no longer active", active.name)
	case standby.state.IsActive:
		return refusePairing("this site has a primary, so it cannot become a standby. Run the command at the other site. "+
			"Or run `remora cluster remove %s`, set all its servers read-only, and run `remora config apply`", standby.cluster)
	case len(standby.servers()) == 0:
		return refusePairing("Remora knows no server of this site yet; see `remora status`")
	}
	for _, s := range slices.Concat(active.state.Snapshot.Servers, standby.state.Snapshot.Servers) {
		if s.State != nil && s.State.Group != "" {
			return refusePairing("%s is a member of a group, which cannot have a standby site", s.Addr)
		}
	}
	if err := standby.state.Cluster.Upstream.CheckReplacement(active.name, active.servers()); err != nil {
		return refusePairing("%s %s", standby.name, err)
	}
	if err := cmp.Or(refuseSameIDs(active, standby), reachProxies(ctx, active.card.Proxies)); err != nil {
		return err
	}
	return a.link(ctx, active, standby, "")
}

// refuseSameIDs refuses two servers with one server_id, which would skip each other's transactions.
func refuseSameIDs(active, standby *pairedSite) error {
	for _, a := range active.servers() {
		for _, b := range standby.servers() {
			x, y := active.state.Snapshot.State(a), standby.state.Snapshot.State(b)
			if x != nil && y != nil && x.ServerID == y.ServerID {
				return refusePairing("%s at %s and %s at %s have the same server_id", a, active.name, b, standby.name)
			}
		}
	}
	return nil
}

func (a *app) pair(ctx context.Context, active, standby *pairedSite) error {
	if err := standby.tryToken(ctx, a.user()); err != nil {
		return err
	}
	token, err := standby.replaceToken(ctx, api.TokenRequest{Name: api.SiteToken(standby.cluster),
		Role: string(access.Site), By: a.user()})
	if err != nil {
		return err
	}
	return a.link(ctx, active, standby, token)
}

// link makes each site the upstream of the other. The active one comes first, so that it never
// takes the other servers for its own. Without a token of the standby, link is a dry run.
func (a *app) link(ctx context.Context, active, standby *pairedSite, token string) error {
	describe := func(s *pairedSite, secret string) api.PairRequest {
		return api.PairRequest{Site: s.name, Servers: s.servers(), Proxies: s.card.Proxies, DryRun: token == "", By: a.user(),
			Link: policy.SiteLink{API: s.card.API, CA: s.card.CA, Token: cmp.Or(secret, "dry run")}}
	}
	reply, err := api.Pair.Send(ctx, active.fleet.askOnce("configure site "+active.name, "check `remora status` there"),
		describe(standby, token), active.cluster)
	if err != nil {
		return err
	}
	change := describe(active, reply.Token).Configuration(standby.cluster, standby.state, policy.RoleStandby)
	_, err = api.SetConfig.Send(ctx, standby.fleet.ask("configure site "+standby.name), change)
	return err
}

// tryToken checks that the fleet creates tokens, before the pairing revokes one that works.
func (s *pairedSite) tryToken(ctx context.Context, by string) error {
	r := api.TokenRequest{Name: "pairing-" + s.cluster, Role: string(access.Site), By: by}
	if _, err := s.replaceToken(ctx, r); err != nil {
		return err
	}
	return s.revokeToken(ctx, r.Name)
}

func (s *pairedSite) replaceToken(ctx context.Context, r api.TokenRequest) (string, error) {
	if err := s.revokeToken(ctx, r.Name); err != nil {
		return "", err
	}
	reply, err := api.CreateToken.Send(ctx, s.fleet.askOnce("create a token at "+s.name, "repeat the command"), r)
	return reply.Token, err
}

// revokeToken accepts a token that does not exist.
func (s *pairedSite) revokeToken(ctx context.Context, name string) error {
	client := s.fleet.ask("revoke token " + name + " at " + s.name)
	tokens, err := api.ListTokens.Send(ctx, client)
	if err != nil || !slices.ContainsFunc(tokens, func(t api.TokenStatus) bool { return t.Name == name }) {
		return err
	}
	return api.RevokeToken.Send(ctx, client, name)
}
