package mysql

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
)

// isEncrypted logs in, and asks the server about the connection.
func isEncrypted(t *testing.T, s *lab.Server, cfg session.Config) bool {
	t.Helper()
	conn, err := session.Dial(testContext(t), addr(s), &cfg)
	must(t, err)
	defer conn.Close()
	status, err := conn.QueryOne(testContext(t), "SHOW SESSION STATUS LIKE 'Ssl_cipher'")
	must(t, err)
	return status.First()["Value"] != ""
}

// MySQL accepts a password that is encrypted with its RSA key only without TLS.
func TestTheDefaultEncryptsALoginWithAnRSAKey(t *testing.T) {
	cert, key := certificate(t, "db.example")
	s := alone(t, lab.ServerOptions{ExtraArgs: []string{"--ssl-cert=" + cert, "--ssl-key=" + key}})
	ctx := testContext(t)
	if !isEncrypted(t, s, testConfig()) {
		t.Error("the default does not encrypt")
	}
	if s.Flavor() != lab.MySQL {
		return
	}
	otherCert, _ := certificate(t, "db.example")
	both := filepath.Join(t.TempDir(), "keys.pem")
	rsa, err := os.ReadFile(publicKeys())
	must(t, err)
	other, err := os.ReadFile(otherCert)
	must(t, err)
	must(t, os.WriteFile(both, append(rsa, other...), 0o600))
	for _, c := range []struct{ keys, plugin, options string }{
		{both, "caching_sha2_password", ""},
		{both, "sha256_password", ""},
		{publicKeys(), "caching_sha2_password", "FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1"},
		{publicKeys(), "sha256_password", ""},
	} {
		cfg := testConfig()
		cfg.PublicKeys = c.keys
		must(t, s.Exec(ctx, "ALTER USER remora@'%' IDENTIFIED WITH "+c.plugin+" BY '"+cfg.Password+"' "+c.options))
		isCached := c.plugin == "caching_sha2_password"
		if isEncrypted(t, s, cfg) != isCached {
			t.Errorf("%+v: encrypted is not %t", c, isCached)
		}
		if found := servers(t, cfg).Examine(ctx, addr(s)); isCached && found.Error+found.SessionsRefused != "" {
			t.Errorf("%+v: the doctor reads %q, %q", c, found.Error, found.SessionsRefused)
		}
		conn, err := session.Dial(ctx, addr(s), &cfg)
		must(t, err)
		must(t, s.Exec(ctx, "FLUSH PRIVILEGES")) // empties the cache
		options, err := cfg.LoginOptions(addr(s))
		must(t, err)
		logs := &binlog.Logs{User: cfg.User, Login: options, Flavor: gtid.MySQL, Server: conn}
		if _, err := logs.Save(ctx, look(t, s).Executed, asSQL(io.Discard), ""); err != nil {
			t.Errorf("%+v: reading the binary logs: %v", c, err)
		}
		conn.Close()
	}
	must(t, s.Exec(ctx, "ALTER USER remora@'%' IDENTIFIED WITH caching_sha2_password BY '"+testConfig().Password+
		"' FAILED_LOGIN_ATTEMPTS 2 PASSWORD_LOCK_TIME 1"))
	wrong := testConfig()
	wrong.Password = "wrong"
	if _, err := session.Dial(ctx, addr(s), &wrong); client.ErrorNumber(err) != client.AccessDenied {
		t.Errorf("with a wrong password: %v", err)
	}
	isEncrypted(t, s, testConfig()) // it has counted once
	must(t, s.Exec(ctx, "FLUSH PRIVILEGES"))
	keyless := testConfig()
	keyless.PublicKeys = otherCert
	if _, err := session.Dial(ctx, addr(s), &keyless); err == nil || !strings.Contains(err.Error(), "will not send the password") {
		t.Errorf("without a key of this server: %v", err)
	}
}

func TestTheDefaultLogsInIfTheHandshakeFails(t *testing.T) {
	cert, key := certificate(t, "db.example")
	other, otherKey := certificate(t, "other.example")
	s := alone(t, lab.ServerOptions{ExtraArgs: []string{"--ssl-ca=" + cert, "--ssl-cert=" + cert, "--ssl-key=" + key,
		"--tls-version=TLSv1.2", "--ssl-cipher=DHE-RSA-AES128-GCM-SHA256"}}) // Go has no such cipher
	for _, keys := range []string{publicKeys(), ""} {
		cfg := testConfig()
		cfg.PublicKeys, cfg.TLS.Cert, cfg.TLS.Key = keys, other, otherKey
		if isEncrypted(t, s, cfg) {
			t.Error("the handshake has not failed")
		}
		cfg.TLS.Mode = session.TLSRequired
		if _, err := session.Dial(testContext(t), addr(s), &cfg); err == nil {
			t.Error("the mode required has logged in without TLS")
		}
	}
}
