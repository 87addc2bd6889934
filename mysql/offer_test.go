package mysql

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
)

func TestTheKeyThatAServerOffersEarnsItThePassword(t *testing.T) {
	s, ctx := alone(t, lab.ServerOptions{}), testContext(t)
	for _, mode := range []string{session.TLSOff, session.TLSPreferred} {
		cfg := testConfig()
		cfg.TLS.Mode = mode
		if key, err := session.ReadKey(ctx, addr(s), &cfg); err != nil || key.IsNeeded {
			t.Errorf("%s, with the key in the file: %+v, %v", mode, key, err)
		}
		cfg.PublicKeys = ""
		key, err := session.ReadKey(ctx, addr(s), &cfg)
		if err != nil || key.IsNeeded != (s.Flavor() == lab.MySQL) {
			t.Fatalf("%s, without it: %+v, %v", mode, key, err)
		}
		for _, trusted := range []string{"", key.PEM} {
			cfg.TrustedKeys = func(topology.Addr) string { return trusted }
			must(t, s.Exec(ctx, "FLUSH PRIVILEGES")) // empties the cache
			conn, err := session.Dial(ctx, addr(s), &cfg)
			if conn.Close(); (err != nil) != (key.IsNeeded && trusted == "") {
				t.Errorf("%s, trusting %q: %v", mode, trusted, err)
			}
		}
	}
}
