package accounts_test

import (
	"strings"
	"testing"

	"github.com/pingcap/tidb/pkg/parser/auth"

	"github.com/remora-ha/remora/mysql/accounts"
)

func TestOnlyAShownMismatchRefusesAPassword(t *testing.T) {
	const native, salted = "mysql_native_password", "caching_sha2_password"
	const secret = "*14E65567ABDB5135D0CFD9A70B3032C179A49EE7" // SELECT PASSWORD('secret')
	first, second := auth.NewHashPassword("secret", salted), auth.NewHashPassword("secret", salted)
	for _, c := range []struct {
		plugin, hash, password string
		refuses                bool
	}{
		{native, secret, "secret", false},
		{native, secret, strings.ToLower(secret), false},
		{native, secret, "Secret", true},
		{native, secret, "", true},
		{native, secret, auth.EncodePassword("other"), true},
		{native, "", "", false},
		{native, "", "secret", true},
		{native, "invalid", "secret", false},
		{salted, first, "secret", false},
		{salted, first, "other", true},
		{salted, first, second, false},
		{salted, first, secret, false},
		{salted, first[:20], "other", false},
		{"ed25519", secret, "other", false},
		{"", secret, "other", false},
	} {
		if got := (accounts.Credential{Plugin: c.plugin, Hash: c.hash}).Refuses(c.password); got != c.refuses {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
