package fleet_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// A token created on one node works on all nodes. After its revocation, no node accepts it.
func tokensOnEveryNode(t *testing.T, ctx context.Context, f *fleet.Fleet, _ *lab.Load) {
	user := func(i int, token string) *api.Client {
		c, err := f.User(i, token)
		must(t, err)
		return c
	}
	admin, err := api.CreateToken.Send(ctx, f.Client(1), api.TokenRequest{Name: "first", Role: "admin"})
	must(t, err)
	oncall, err := api.CreateToken.Send(ctx, user(0, admin.Token), api.TokenRequest{Name: "oncall", Role: "operate"})
	must(t, err)
	for i := range f.APIs {
		if _, err := api.GetTopology.Send(ctx, user(i, oncall.Token), fleet.Cluster); err != nil {
			t.Errorf("with the new token: %v", err)
		}
		if _, err := api.GetStatus.Send(ctx, user(i, "")); !errors.Is(err, api.ErrUnauthorized) {
			t.Errorf("without a token: %v", err)
		}
		if _, err := api.ListTokens.Send(ctx, user(i, oncall.Token)); !errors.Is(err, api.ErrForbidden) {
			t.Errorf("with a role that does not permit it: %v", err)
		}
	}

	c := user(2, oncall.Token)
	request := api.RecoveryRequest{Request: model.Request{ID: "s", Kind: model.KindSwitchover, By: "ana"}}
	if _, err := c.Recover(ctx, fleet.Cluster, request); err != nil {
		t.Fatal(err)
	}
	var r model.Recovery
	must(t, lab.Eventually(ctx, "the switchover's end", 50*time.Millisecond, func() (done bool, state string) {
		r, err = c.Recovery(ctx, "s")
		return err == nil && r.Outcome != model.InProgress, string(r.Outcome)
	}))
	if r.Outcome != model.Succeeded || r.Intent.By != "ana (token oncall)" ||
		!strings.Contains(r.Intent.Reason, "ana (token oncall)") {
		t.Errorf("it was asked for by %q and is %s: %s%s", r.Intent.By, r.Outcome, r.Intent.Reason, r.Error)
	}

	if err := api.RevokeToken.Send(ctx, user(1, admin.Token), "oncall"); err != nil {
		t.Fatal(err)
	}
	for i := range f.APIs {
		if _, err := api.GetStatus.Send(ctx, user(i, oncall.Token)); !errors.Is(err, api.ErrUnauthorized) {
			t.Errorf("with the revoked token: %v", err)
		}
	}
}
