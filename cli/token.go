package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/httpapi/access"
)

func (a *app) tokenCommand() *cobra.Command {
	list := &cobra.Command{
		Use:   "list",
		Short: "List the API tokens",
		Args:  takes(),
		RunE:  a.online(func(ctx context.Context, f *fleet, _ []string) error { return a.listTokens(ctx, f) }),
	}
	revoke := &cobra.Command{
		Use: "revoke NAME", Short: "Revoke an API token on all nodes", Args: takes("NAME"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			return a.revokeToken(ctx, f, args[0])
		}),
	}
	return group("token", "Create, list and revoke API tokens", list, a.createTokenCommand(), list, revoke)
}

// revokeToken also names the operations of the token that have not ended.
func (a *app) revokeToken(ctx context.Context, f *fleet, name string) error {
	if err := api.RevokeToken.Send(ctx, f.ask("revoke token "+name), name); err != nil {
		return err
	}
	status, err := api.GetStatus.Send(ctx, f.ask("status"))
	if err != nil { // the caller may have revoked its own token
		return a.done("Revoked token %s. To see whether it has left operations, run `remora status`.", name)
	}
	message := "Revoked token " + name + "."
	if created := createdBy(ctx, f, name); len(created) > 0 {
		message += " These tokens that it has created are still valid: " + strings.Join(created, ", ") + "."
	}
	var open []string
	for _, c := range status.Clusters {
		for _, op := range c.Operations {
			if op.IsOpen() && op.IsByToken(name) {
				open = append(open, fmt.Sprintf("%s (%s, %s)", op.ID, &op, op.State))
			}
		}
	}
	if len(open) == 0 {
		return a.done("%s", message)
	}
	return a.done("%s These operations of it have not ended: %s. To end one, run "+
		"`remora operation cancel ID`.", message, strings.Join(open, ", "))
}

// createdBy returns the names of the tokens that a token has created, as far as they can be read.
func createdBy(ctx context.Context, f *fleet, name string) (names []string) {
	tokens, _ := api.ListTokens.Send(ctx, f.ask("tokens"))
	for _, t := range tokens {
		if model.IsSignedByToken(t.By, name) {
			names = append(names, t.Name)
		}
	}
	return names
}

func (a *app) createTokenCommand() *cobra.Command {
	var role, expires string
	c := &cobra.Command{
		Use: "create NAME --role ROLE", Short: "Create an API token and print it",
		Long: `Creates a token for the HTTP API and prints it to stdout. Save the token now: Remora stores only
its hash and cannot show the token again. To use it, pass it with --token-file or REMORA_TOKEN.
The roles are:

  read      view the state of all clusters
  operate   also start switchovers, failovers, rejoins and downtimes
  admin     also manage tokens, nodes and the configuration
  agent     for agents only: register with the fleet and fetch the routes
  site      for the fleet of another site only: exchange the states of the sites
  drain     for the hooks of database pods only: drain and undrain servers

Create the first token on a host that runs a sidecar. On such a host, you do not need a token if
you can read the configuration file. If API authentication is not enabled yet, the first token
must have the admin role, because you will need it to create other tokens.`,
		Example: `  remora token create oncall --role operate --expires 30d > token
  remora token create grafana --role read --expires 2027-12-31`, DisableFlagsInUseLine: true, Args: takes("NAME"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			parsed, err := access.ParseTokenRole(role)
			if err != nil {
				return fmt.Errorf("--role: %w", err)
			}
			until, err := parseExpiry(expires, time.Now(), a.zone)
			if err != nil {
				return fmt.Errorf("--expires: %w", err)
			}
			return a.createToken(ctx, f, api.TokenRequest{Name: args[0], Role: string(parsed), Expires: until, By: a.user()})
		}),
	}
	c.Flags().StringVar(&role, "role", "", "role of the token: read, operate, admin, agent, site or drain")
	c.Flags().StringVar(&expires, "expires", "", "when the token expires: a `DURATION` such as 30d or 12h, or a "+
		"date such as 2027-12-31 (default: never)")
	return c
}

func (a *app) createToken(ctx context.Context, f *fleet, q api.TokenRequest) error {
	what := "create token " + q.Name
	r, err := api.CreateToken.Send(ctx, f.askOnce(what, "the token may have been created, but its value cannot be retrieved. If `remora token "+
		"list` shows the token, revoke it and create it again"), q)
	if err != nil {
		return err
	}
	if a.flags.json {
		err = a.printJSON(r)
	} else {
		_, err = fmt.Fprintln(a.out, r.Token)
	}
	if err != nil {
		return fmt.Errorf("token %s was created but could not be printed: %w\nrun `remora token revoke %s`, and "+
			"create the token again", q.Name, err, q.Name)
	}
	a.showOnStderr(func(p *page) {
		until := cmp.Or(phrase.When(!r.Expires.IsZero(), "It expires at %s.", p.instant(r.Expires)), "It does not expire.")
		p.say(0, plain, "Created token %s with the %s role. %s The token cannot be shown again.", r.Name, r.Role, until)
	})
	return nil
}

func (a *app) listTokens(ctx context.Context, f *fleet) error {
	list, err := api.ListTokens.Send(ctx, f.ask("tokens"))
	if err != nil {
		return err
	}
	return a.give(list, func(p *page) { viewTokens(p, list, time.Now()) })
}

func viewTokens(p *page, list []api.TokenStatus, now time.Time) {
	if len(list) == 0 {
		p.say(0, plain, "No tokens. To create one, run `remora token create NAME --role ROLE`.")
		return
	}
	t := &table{head: []string{"NAME", "ROLE", "CREATED", "BY", "EXPIRES"}}
	for _, token := range list {
		expires := cell{"never", plain}
		if left := token.Expires.Sub(now); !token.Expires.IsZero() && left > 0 {
			expires = cell{fmt.Sprintf("%s (in %s)", p.instant(token.Expires), days(left)), plain}
		} else if !token.Expires.IsZero() {
			expires = cell{fmt.Sprintf("%s (expired)", p.instant(token.Expires)), warn}
		}
		t.add(token.Name, token.Role, fmt.Sprintf("%s (%s ago)", p.instant(token.Created), days(now.Sub(token.Created))),
			token.By, expires)
	}
	p.table(0, t)
}

const day = 24 * time.Hour

// days formats a duration in its largest unit, from minutes to days.
func days(d time.Duration) string {
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", d.Round(day)/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	default:
		return fmt.Sprintf("%d min", max(0, d/time.Minute))
	}
}

// parseExpiry reads a duration from now, a date or a time; the zero time means never.
func parseExpiry(text string, now time.Time, zone *time.Location) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := time.ParseInLocation(time.DateOnly, text, zone)
	if err != nil {
		at, err = time.Parse(time.RFC3339, text)
	}
	if number, isDays := strings.CutSuffix(text, "d"); err != nil && isDays {
		var n int
		if n, err = strconv.Atoi(number); err == nil {
			at = now.AddDate(0, 0, min(n, 36500))
		}
	} else if err != nil {
		var d time.Duration
		d, err = time.ParseDuration(text)
		at = now.Add(d)
	}
	switch {
	case err != nil:
		return time.Time{}, fmt.Errorf("invalid value %q; use a duration such as 30d or 12h, or a date such as "+
			"2027-12-31", text)
	case !at.After(now):
		return time.Time{}, errors.New(text + " is not in the future")
	}
	return at.UTC().Truncate(time.Second), nil
}
