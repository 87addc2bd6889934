package cli

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/raft/ledger"
)

// tokenChoice says which API tokens of a ledger stay valid in a new fleet.
type tokenChoice struct {
	all   bool
	names []string
}

// split returns the tokens that stay valid, and the names of the others.
func (c tokenChoice) split(tokens []ledger.Token) (kept []ledger.Token, revoked []string, err error) {
	for _, name := range c.names {
		if !slices.ContainsFunc(tokens, func(t ledger.Token) bool { return t.Name == name }) {
			return nil, nil, fmt.Errorf("--keep-token: the backup has no token %.80q; nothing was changed", name)
		}
	}
	revoked = []string{}
	for _, t := range tokens {
		if c.all || slices.Contains(c.names, t.Name) {
			kept = append(kept, t)
		} else {
			revoked = append(revoked, t.Name)
		}
	}
	return kept, revoked, nil
}

// showTokens lists the API tokens that become valid with a ledger, and those that do not.
func showTokens(p *page, kept []ledger.Token, revoked []string) {
	if len(kept)+len(revoked) == 0 {
		p.say(0, plain, "The saved fleet data contains no API tokens.")
	}
	if len(revoked) > 0 {
		p.say(0, plain, "The new fleet does not accept these API tokens, because they may have been revoked since: %s. "+
			"Create new ones with `remora token create`, or restore with --keep-token NAME.", clean(phrase.List(revoked)))
	}
	if len(kept) == 0 {
		return
	}
	p.say(0, plain, "The new fleet accepts these API tokens, even if they were revoked later. Revoke those that you "+
		"do not want with `remora token revoke NAME`:")
	t := &table{head: []string{"NAME", "ROLE", "CREATED", "EXPIRES"}}
	for _, token := range kept {
		expires := "never"
		if !token.Expires.IsZero() {
			expires = p.instant(token.Expires)
		}
		t.add(clean(token.Name), clean(token.Role), p.instant(token.Created), expires)
	}
	p.table(2, t)
}
