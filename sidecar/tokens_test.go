package sidecar

import (
	"errors"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/raft/ledger"
)

func TestOnlyTheLeaderChangesTokens(t *testing.T) {
	f := newFollower()
	token := ledger.Token{Name: "oncall", Role: "operate", Hash: strings.Repeat("0a", 32)}
	if err := f.CreateToken(t.Context(), token); !errors.Is(err, api.ErrNotLeader) {
		t.Errorf("a follower creates a token: %v", err)
	}
	f.lead()
	if err := f.CreateToken(t.Context(), token); err != nil || len(f.Tokens()) != 1 {
		t.Fatalf("%v, %+v", err, f.Tokens())
	}
	var refused *api.RefusedError
	if err := f.CreateToken(t.Context(), token); !errors.As(err, &refused) {
		t.Errorf("the same name again: %v", err)
	}
	if err := f.RevokeToken(t.Context(), "other"); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("an unknown token: %v", err)
	}
	if err := f.RevokeToken(t.Context(), "oncall"); err != nil || len(f.Tokens()) != 0 {
		t.Errorf("%v, %+v", err, f.Tokens())
	}
}
