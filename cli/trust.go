package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const trustHelp = `

If a server may not receive Remora's passwords yet, the command shows its address and its key, and
asks once. Scripts pass --fingerprint instead. The whole fleet then trusts the server. No API token
permits that: run the command on a voter, as a user who can read the fleet's secret.`

// trustOptions are the answers of a script to the question whether it trusts new servers.
type trustOptions struct {
	fingerprints []string
	isBlind      bool
}

func (o *trustOptions) addTo(c *cobra.Command) {
	c.Long += trustHelp
	c.Flags().StringArrayVar(&o.fingerprints, "fingerprint", nil,
		"trust a new server if its key has the SHA-256 sum `HEX`; can be repeated")
	c.Flags().BoolVar(&o.isBlind, "trust-servers", false, "trust new servers without a question, whatever their keys are")
	c.MarkFlagsMutuallyExclusive("fingerprint", "trust-servers")
}

// newServers are the servers that a command adds, with the decision about their trust.
type newServers struct {
	fleet   *fleet // with the identity of this node, if the user may have it
	request api.CheckRequest
	checks  []api.ServerCheck // empty if the leader is too old to check servers
	// accepted are not stored in the fleet until [newServers.commit].
	accepted []policy.TrustedServer
	// advice says how to trust the servers that need it and were not accepted.
	advice string
}

// asNode returns the fleet without api.token if the secret authenticates the command, because the
// sidecars would use the token. A token that the user has chosen stays.
func (a *app) asNode(f *fleet) *fleet {
	own := *f
	own.timeout = max(f.timeout, slowRequest)
	if a.flags.tokenFile+a.getenv("REMORA_TOKEN")+a.getenv("REMORA_CA") != "" || a.configFile() == "" {
		return &own
	}
	if cfg, err := a.readClientConfig(a.configFile()); err == nil && cfg.authenticatesItself() {
		own.token = ""
	}
	return &own
}

// meetServers reads the keys of servers, and asks the user about those that are not trusted yet. If
// nobody can answer, the command continues without them: it may need no password there.
func (a *app) meetServers(ctx context.Context, f *fleet, r api.CheckRequest, o *trustOptions) (*newServers, error) {
	r.By = a.user()
	n, hasAnswer := &newServers{fleet: a.asNode(f), request: r}, o.isBlind || len(o.fingerprints) > 0
	reply, err := api.CheckServers.Send(ctx, n.fleet.ask("check the servers"), r)
	var answer *api.Error
	if errors.As(err, &answer) && answer.Status == http.StatusNotFound && !hasAnswer {
		return n, nil // an unknown cluster, which the next request reports
	} else if err != nil {
		return nil, err
	}
	n.checks = reply.Servers
	pending := xslices.Filter(n.checks, func(c api.ServerCheck) bool { return c.Error == "" && (!c.IsListed || c.NeedsKey) })
	isExcluded := slices.ContainsFunc(n.checks, func(c api.ServerCheck) bool { return c.Error != "" && !c.IsListed })
	if reply.WhyNoTrust != "" && (len(pending) > 0 || isExcluded) {
		n.advice = "this command cannot trust new servers: " + reply.WhyNoTrust
		if hasAnswer {
			return nil, exitWith(exitRefused, errors.New("nothing was changed, because "+n.advice))
		}
		return n, nil
	}
	if err := o.refuse(n.checks, pending); err != nil {
		return nil, exitWith(exitRefused, fmt.Errorf("nothing was changed: %w", err))
	}
	if len(pending) == 0 {
		return n, nil
	}
	a.showOnStderr(func(p *page) { viewNewServers(p, pending, !hasAnswer) })
	switch {
	case hasAnswer:
	case !a.interactive:
		n.advice = "to trust the servers above, repeat the command in a terminal, or add" + trustFlags(pending)
		return n, nil
	case !a.agrees(ctx, "Send passwords to "+describeServers(pending)+"?"):
		return nil, exitWith(exitRefused, errors.New("the servers were not trusted, so nothing was changed"))
	}
	for _, c := range pending {
		server := policy.TrustedServer{Server: c.Server}
		if c.NeedsKey {
			server.Keys = []policy.ServerKey{c.Key}
		}
		n.accepted = append(n.accepted, server)
	}
	return n, nil
}

// refuse returns an error if the servers are not those that the options expect.
func (o *trustOptions) refuse(all, pending []api.ServerCheck) error {
	for _, c := range all {
		isPending := slices.ContainsFunc(pending, func(p api.ServerCheck) bool { return p.Server == c.Server })
		switch {
		case c.Error != "" && (len(o.fingerprints) > 0 || (o.isBlind && !c.IsListed)):
			return fmt.Errorf("cannot read the key of %s: %s", c.Server, c.Error)
		case len(o.fingerprints) == 0 || !isPending:
		case c.Key.Fingerprint == "":
			return fmt.Errorf("%s has no key to compare; use --trust-servers to trust its address", c.Server)
		case !slices.ContainsFunc(o.fingerprints, c.Key.Is):
			return fmt.Errorf("the key of %s has the fingerprint %s, which is not an expected one\n"+
				"another server may answer at that address", c.Server, c.Key.Fingerprint)
		}
	}
	for _, expected := range o.fingerprints {
		if !slices.ContainsFunc(all, func(c api.ServerCheck) bool { return c.Key.Is(expected) }) {
			return fmt.Errorf("no server has presented a key with the fingerprint %.100q", expected)
		}
	}
	return nil
}

func describeServers(list []api.ServerCheck) string {
	return phrase.List(xslices.Map(list, func(c api.ServerCheck) string { return string(c.Server) }))
}

func trustFlags(pending []api.ServerCheck) (flags string) {
	for _, c := range pending {
		if c.Key.Fingerprint == "" {
			return " --trust-servers"
		}
		flags = " --fingerprint for each of them"
	}
	return flags
}

func viewNewServers(p *page, pending []api.ServerCheck, withHelp bool) {
	var commands []string
	p.say(0, plain, "These servers may not receive Remora's passwords yet:")
	for _, c := range pending {
		switch {
		case c.Key.Fingerprint == "":
			p.row(2, cell{string(c.Server), bold}, "has no key, so only its address identifies it")
			continue
		case c.Key.IsCertificate():
			p.row(2, cell{string(c.Server), bold}, "has a certificate with the SHA-256 fingerprint")
			commands = append(commands, "openssl x509 -noout -fingerprint -sha256 -in server-cert.pem")
		default:
			p.row(2, cell{string(c.Server), bold}, "has an RSA key with the SHA-256 fingerprint")
			commands = append(commands, "openssl pkey -pubin -in public_key.pem -outform DER | openssl sha256 -c")
		}
		p.row(4, c.Key.Fingerprint)
		if !c.NeedsKey {
			p.say(4, dim, "Remora does not need this key for its login, and stores only the address.")
		}
	}
	if withHelp && len(commands) > 0 {
		p.say(0, plain, "To verify a fingerprint, run this command in the data directory of that server:")
		for _, command := range slices.Compact(slices.Sorted(slices.Values(commands))) {
			p.row(2, command)
		}
	}
}

// explain adds to the error of a later check how the servers can be trusted.
func (n *newServers) explain(err error) error {
	if err == nil || n.advice == "" {
		return err
	}
	return fmt.Errorf("%w\n%s", err, n.advice)
}

// logIn lets the leader log in to the servers, as if the accepted ones were trusted.
func (n *newServers) logIn(ctx context.Context) ([]api.ServerCheck, error) {
	if len(n.checks) == 0 {
		return nil, nil
	}
	r := n.request
	r.LogIn, r.Trust = true, n.accepted
	reply, err := api.CheckServers.Send(ctx, n.fleet.ask("log in to the servers"), r)
	return reply.Servers, err
}

// commit tells the fleet about the accepted servers. A repetition is harmless.
func (n *newServers) commit(ctx context.Context) error {
	if len(n.accepted) == 0 {
		return nil
	}
	return api.TrustServers.Send(ctx, n.fleet.ask("trust the servers"), api.TrustRequest{Servers: n.accepted, By: n.request.By})
}

// trustMember ends `server add` if the accepted server is a member already, for example with a
// renewed certificate.
func (a *app) trustMember(ctx context.Context, n *newServers, r *api.OperationRequest) (isDone bool, _ error) {
	if len(n.accepted) == 0 || !n.checks[0].IsMember || r.Clone {
		return false, nil
	}
	switch found, err := n.logIn(ctx); {
	case err != nil:
		return true, err
	case found[0].Error != "" || !found[0].IsMember:
		return false, nil
	case r.DryRun:
		return true, a.done("%s is a member of %s, and accepts Remora's login. The command would trust it, and change "+
			"nothing else.", r.Server, n.request.Cluster)
	}
	if err := n.commit(ctx); err != nil {
		return true, err
	}
	return true, a.done("Trusted %s. It was a member of %s already, so nothing else was changed.", r.Server, n.request.Cluster)
}

// warnOfOtherServers names the servers of a new cluster that are no seeds, and so were not checked.
func warnOfOtherServers(cluster string, seeds []api.ServerCheck) []string {
	var others []topology.Addr
	for _, c := range seeds {
		others = append(others, xslices.Filter(c.Related, func(a topology.Addr) bool {
			return !slices.ContainsFunc(seeds, func(seed api.ServerCheck) bool { return seed.Server == a })
		})...)
	}
	if len(others) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the seeds also name %s, which this command has neither checked nor trusted. Name every "+
		"server with --seed, or add a replica later with `remora server add %s HOST:PORT`",
		topology.JoinAddrs(topology.SortAddrs(others)), cluster)}
}

func viewTrustOfBackup(p *page, servers []policy.TrustedServer, isKept bool) {
	if isKept {
		p.say(0, warn, "The new fleet sends passwords to these trusted servers of the backup:")
	} else {
		p.say(0, warn, "Without --keep-trusted-servers, the new fleet does not trust these servers of the backup:")
	}
	viewTrusted(p, servers)
}
