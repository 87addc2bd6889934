package ledger

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/event"
)

// MaxTokens is the maximum number of API tokens.
const MaxTokens = 200

var (
	tokenName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)
	tokenHash = regexp.MustCompile(`^[0-9a-f]{64}$`)
)

// Token is a token of the HTTP API, without its secret.
type Token struct {
	Name    string    `json:"name"`
	Role    string    `json:"role"` // its permissions; package access defines the roles
	Hash    string    `json:"hash"` // SHA-256 of the secret, hexadecimal
	Created time.Time `json:"created"`
	By      string    `json:"by,omitempty"`     // who created it
	Expires time.Time `json:"expires,omitzero"` // zero: never
}

// AddToken adds an API token.
type AddToken struct {
	Token Token `json:"token"` // the ledger sets Created to the time of the command
}

// RevokeToken removes an API token, and pauses the operations that it has scheduled.
type RevokeToken struct {
	Name string `json:"name"`
}

func (a *AddToken) apply(s *State, e entry) Result {
	t := a.Token
	i, exists := s.findToken(t.Name)
	switch {
	case !tokenName.MatchString(t.Name):
		return refuse(RuleCommand,
			"invalid name %.80q: use 1 to 63 letters, digits, dots, hyphens or underscores, starting with a letter or "+
				"digit", t.Name)
	case t.Role == "" || !tokenHash.MatchString(t.Hash):
		return refuse(RuleCommand, "token %s is missing its role or a valid SHA-256 hash", t.Name)
	case exists:
		return refuse(RuleExists, "token %s already exists; revoke it first, or choose another name", t.Name)
	case len(s.Tokens) >= MaxTokens:
		return refuse(RuleLimit, "the limit of %d tokens has been reached; revoke unused tokens", len(s.Tokens))
	}
	t.Created = e.at
	s.Tokens = slices.Insert(slices.Clone(s.Tokens), i, t)
	s.note(e, event.Event{Kind: event.TokenCreated, By: t.By,
		Message: "Created the API token " + t.Name + " with the role " + t.Role + ".",
		Details: map[string]string{"token": t.Name, "role": t.Role}})
	return Result{}
}

func (r *RevokeToken) apply(s *State, e entry) Result {
	i, exists := s.findToken(r.Name)
	if !exists {
		return refuse(RuleUnknown, "token %.80q does not exist; run `remora token list`", r.Name)
	}
	s.Tokens = slices.Delete(slices.Clone(s.Tokens), i, i+1)
	s.note(e, event.Event{Kind: event.TokenRevoked, Message: "Revoked the API token " + r.Name + ".",
		Details: map[string]string{"token": r.Name}})
	s.pauseScheduledBy(r.Name, e)
	return Result{}
}

// findToken returns the index of a token in the sorted list, or the index at which to insert it.
func (s *State) findToken(name string) (i int, exists bool) {
	return slices.BinarySearchFunc(s.Tokens, name, func(t Token, name string) int { return strings.Compare(t.Name, name) })
}
