package ledger

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func token(name string) Token {
	return Token{Name: name, Role: "read", Hash: strings.Repeat("0a", 32)}
}

func TestTokensAreSortedAndCanBeRevoked(t *testing.T) {
	bk := empty(t)
	for _, name := range []string{"b", "c", "a"} {
		bk.must(&AddToken{Token: token(name)})
	}
	bk.must(&RevokeToken{Name: "b"})
	if len(bk.s.Tokens) != 2 || bk.s.Tokens[0].Name != "a" || bk.s.Tokens[1].Name != "c" ||
		bk.s.Tokens[0].Created.IsZero() {
		t.Errorf("%+v", bk.s.Tokens)
	}
	bk.refuses(&AddToken{Token: token("a")}, RuleExists,
		"cannot create the token: token a already exists; revoke it first, or choose another name")
	bk.refuses(&RevokeToken{Name: "b"}, RuleUnknown,
		"cannot revoke the token: token \"b\" does not exist; run `remora token list`")
}

func TestTokensAreBounded(t *testing.T) {
	bk := empty(t)
	for i := range MaxTokens {
		bk.must(&AddToken{Token: token(fmt.Sprint("t", i))})
	}
	bk.refuses(&AddToken{Token: token("more")}, RuleLimit,
		"cannot create the token: the limit of 200 tokens has been reached; revoke unused tokens")
}

func TestATokenWithoutAValidNameRoleOrHashIsRefused(t *testing.T) {
	for _, name := range []string{"", "-a", "a b", "a\n", "(token x)", strings.Repeat("a", 64),
		strings.Repeat("ü", 1000)} {
		if r := empty(t).apply(&AddToken{Token: token(name)}); r.Rule != RuleCommand || len(r.Refused) > 700 {
			t.Errorf("name %q: %s", name, r.Refused)
		}
	}
	for _, tok := range []Token{{Name: "a", Hash: token("").Hash}, {Name: "a", Role: "read"},
		{Name: "a", Role: "read", Hash: "remora_secret"}} {
		if r := empty(t).apply(&AddToken{Token: tok}); r.Rule != RuleCommand {
			t.Errorf("%+v: %+v", tok, r)
		}
	}
}

func TestARevocationPausesWhatTheTokenHasScheduled(t *testing.T) {
	for by, want := range map[string]model.OperationState{
		"token a": model.OperationPaused, "ann (token a)": model.OperationPaused,
		"ann (token a) (token b)": model.OperationScheduled, "token ab": model.OperationScheduled,
	} {
		bk := routed(t)
		bk.must(&AddToken{Token: token("a")})
		bk.send(Command{ID: "begin", BeginOperation: &BeginOperation{Operation: model.Operation{
			Request: "r", Cluster: "main", State: model.OperationScheduled, Tasks: []model.Task{{}},
			Order: model.Order{Kind: model.ScheduledSwitchover, By: by}}}})
		bk.must(&RevokeToken{Name: "a"})
		if got := bk.main().Operations[0].State; got != want {
			t.Errorf("the operation of %q is %s, want %s", by, got, want)
		}
	}
}
