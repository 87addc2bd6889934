package config

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestATrustedCertificateDoesNotTrustOtherServersAtItsAddress(t *testing.T) {
	certificate := policy.ServerKey{PEM: "-----BEGIN CERTIFICATE-----\n"}
	running, reloaded := Default(), Default()
	running.FollowTrust(func() policy.TrustedServers {
		return policy.TrustedServers{{Server: "address:3306"}, {Server: "pinned:3306", Keys: []policy.ServerKey{certificate}}}
	})
	reloaded.ShareTrust(&running)
	login, err := reloaded.Login(&reloaded.MySQL, policy.Detection{})
	if err != nil {
		t.Fatal(err)
	}
	want := func(a topology.Addr, isTrusted, needsNoKey bool, keys string) {
		t.Helper()
		o, _ := login.LoginOptions(a)
		if reloaded.Lists(a) != isTrusted || o.IsUnlisted == needsNoKey || o.TrustedKeys != keys {
			t.Errorf("%s: trusted: %t, %+v", a, reloaded.Lists(a), o)
		}
	}
	want("address:3306", true, true, "")
	want("pinned:3306", true, false, certificate.PEM)
	want("pinned:3307", false, false, "")
	end := running.AssumeTrust([]policy.TrustedServer{{Server: "pinned:3307"}})
	want("pinned:3307", true, true, "")
	end()
	want("pinned:3307", false, false, "")
}
