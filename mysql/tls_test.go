package mysql

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
)

// certificate creates a self-signed certificate for a name. The account that runs the servers can
// read it.
func certificate(t *testing.T, name string) (certFile, keyFile string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: true,
		BasicConstraintsValid: true,
		NotBefore:             time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
	}
	if ip := net.ParseIP(name); ip != nil {
		template.IPAddresses = []net.IP{ip}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	dir := t.TempDir()
	certFile, keyFile = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	must(t, os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644))
	must(t, os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o644))
	return certFile, keyFile
}

func TestTLS(t *testing.T) {
	cert, key := certificate(t, "db.example")
	other, _ := certificate(t, "db.example")
	s := alone(t, lab.ServerOptions{ExtraArgs: []string{"--ssl-cert=" + cert, "--ssl-key=" + key}})
	must(t, s.Exec(testContext(t), "ALTER USER remora@'%' REQUIRE SSL"))
	for _, c := range []struct {
		name string
		tls  session.TLS
		want topology.Reach
		says string
	}{
		{"off", session.TLS{Mode: session.TLSOff}, topology.Denied, "Access denied"},
		{"preferred", session.TLS{Mode: session.TLSPreferred}, topology.Answered, ""},
		{"required", session.TLS{Mode: session.TLSRequired}, topology.Answered, ""},
		{"verified", session.TLS{Mode: session.TLSVerify, CA: cert, ServerName: "db.example"}, topology.Answered, ""},
		{"verified, another name", session.TLS{Mode: session.TLSVerify, CA: cert}, topology.Denied, "x509"},
		{"verified, another authority", session.TLS{Mode: session.TLSVerify, CA: other, ServerName: "db.example"}, topology.Denied, "x509"},
	} {
		cfg := testConfig()
		cfg.TLS = c.tls
		p, _ := prober(t, addr(s), cfg)
		if v := probeWithin(t, p, testLimit); v.Reach != c.want || !strings.Contains(v.Error, c.says) {
			t.Errorf("%s: %s: %s", c.name, v.Reach, v.Error)
		}
	}
	cfg := testConfig()
	cfg.TLS.Mode = session.TLSRequired
	p, broke := prober(t, addr(s), cfg)
	probeWithin(t, p, testLimit)
	must(t, s.Freeze())
	if v := probeWithin(t, p, 200*time.Millisecond); v.Reach != topology.TimedOut {
		t.Errorf("frozen: %s: %s", v.Reach, v.Error)
	}
	must(t, s.Thaw())
	probeWithin(t, p, testLimit)
	must(t, s.Kill())
	select {
	case <-broke:
	case <-time.After(testLimit):
		t.Error("onBreak never came")
	}
}

func TestTLSWithAServerWithoutTLS(t *testing.T) {
	opts := lab.ServerOptions{ExtraArgs: []string{"--skip-ssl"}} // otherwise newer servers create a certificate
	if lab.DefaultFlavor() == lab.MySQL {
		opts.ExtraArgs = []string{"--tls-version="}
	}
	s := alone(t, opts)
	for mode, want := range map[string]topology.Reach{session.TLSPreferred: topology.Answered,
		session.TLSRequired: topology.Denied} {
		cfg := testConfig()
		cfg.TLS.Mode = mode
		p, _ := prober(t, addr(s), cfg)
		if v := probeWithin(t, p, testLimit); v.Reach != want {
			t.Errorf("%s: %s: %s", mode, v.Reach, v.Error)
		}
	}
}

// A promotion removes the TLS options of replication. The replication account may require a
// certificate, so the old primary needs them again.
func TestAnOldPrimaryReturnsWithTLS(t *testing.T) {
	cert, key := certificate(t, "127.0.0.1")
	top := startReplication(t, lab.Spec{Servers: 2,
		Server: lab.ServerOptions{ExtraArgs: []string{"--ssl-ca=" + cert, "--ssl-cert=" + cert, "--ssl-key=" + key}}})
	leastPrivileges(t, top)
	old, next := top.Servers[0], top.Servers[1]
	must(t, servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(next)}))
	must(t, next.Exec(testContext(t), "ALTER USER '"+lab.ReplUser.Name+"'@'%' REQUIRE X509"))
	step := model.Step{Kind: model.Repoint, Target: addr(old), Source: addr(next)}

	cfg := testConfig()
	cfg.ReplicationTLS, cfg.ReplicationTLSFiles = session.TLSVerify, session.ReplicationTLSFiles{CA: cert, Cert: cert, Key: key}
	twice(t, servers(t, cfg), step)
	row, err := old.Row(testContext(t), in(old, "SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS"))
	must(t, err)
	word := in(old, "Master", "Source")
	for column, want := range map[string]string{"Allowed": "Yes", "CA_File": cert, "Cert": cert, "Key": key,
		"Verify_Server_Cert": "Yes"} {
		if got := row[word+"_SSL_"+column]; got != want {
			t.Errorf("%s is %q, want %q", column, got, want)
		}
	}

	found := servers(t, cfg).Examine(testContext(t), addr(old))
	if len(found.Channels) != 1 || found.Channels[0].Files != (doctor.ChannelFiles{CA: cert, Cert: cert, Key: key}) ||
		!found.Channels[0].Verifies || found.Channels[0].HasOtherTLS {
		t.Errorf("the doctor reads %+v, %s", found.Channels, found.Error)
	}

	must(t, servers(t, cfg).Do(testContext(t), model.Step{Kind: model.Detach, Target: addr(old)}))
	must(t, old.Kill()) // RESET SLAVE ALL of MariaDB keeps the file names until a restart
	must(t, old.Start(testContext(t)))
	cfg.ReplicationTLS, cfg.ReplicationTLSFiles = "on", session.ReplicationTLSFiles{CA: cert}
	step.Wait = actLimit
	// The step succeeds if the handshake still runs at the end of its wait.
	t.Logf("without a certificate: %v", servers(t, withShortTimeouts(cfg)).Do(testContext(t), step))
	eventually(t, "the source to refuse the login", func() (bool, string) {
		src := look(t, old).Source()
		return src != nil && src.IOErrno == 1045, fmt.Sprintf("%+v", src)
	})
}

func TestInvalidTLSSettingsAreRejected(t *testing.T) {
	for _, c := range []struct {
		change func(*session.Config)
		says   string
	}{
		{func(*session.Config) {}, ""},
		{func(c *session.Config) { c.TLS.Mode = "maybe" }, "off, preferred, required or verify"},
		{func(c *session.Config) { c.ReplicationTLS = session.TLSVerify }, "ca is not set"},
		{func(c *session.Config) { c.ReplicationTLS, c.ReplicationTLSFiles.Cert = "on", "/cert.pem" }, "cert and key must be set together"},
		{func(c *session.Config) { c.ReplicationTLSFiles.CA = "/ca.pem" }, "on or verify"},
		{func(c *session.Config) { c.ReplicationTLS, c.ReplicationTLSFiles.CA = session.TLSVerify, "/ca.pem" }, ""},
		{func(c *session.Config) {
			c.TLS = session.TLS{Mode: session.TLSRequired, Cert: "/nonexistent", Key: "/nonexistent"}
		}, "cannot load the client certificate and key"},
	} {
		cfg := testConfig()
		c.change(&cfg)
		_, _, err := cfg.TLS.For("db1:3306")
		err = cmp.Or(err, session.CheckReplicationTLS(cfg.ReplicationTLS, cfg.ReplicationTLSFiles))
		if (err == nil) != (c.says == "") || (err != nil && !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%v, want %q", err, c.says)
		}
	}
}

func TestAnOldPrimaryGetsTheTLSOfOtherReplicas(t *testing.T) {
	cert, key := certificate(t, "127.0.0.1")
	top := startReplication(t, lab.Spec{Servers: 2,
		Server: lab.ServerOptions{ExtraArgs: []string{"--ssl-ca=" + cert, "--ssl-cert=" + cert, "--ssl-key=" + key}}})
	old, next := top.Servers[0], top.Servers[1]
	ctx, s := testContext(t), servers(t, withShortTimeouts(testConfig()))
	must(t, servers(t, testConfig()).Do(ctx, model.Step{Kind: model.Promote, Target: addr(next)}))
	must(t, next.Exec(ctx, "ALTER USER '"+lab.ReplUser.Name+"'@'%' REQUIRE SSL"))
	all := topology.ChannelTLS{On: true, Verify: true, CA: cert, Cert: cert, Key: key, Cipher: "ECDHE-ECDSA-AES128-GCM-SHA256"}
	withoutCertificate, missingCertificate := all, all
	withoutCertificate.Cert, withoutCertificate.Key = "", ""
	missingCertificate.Cert, missingCertificate.Key = "/nonexistent/cert.pem", "/nonexistent/key.pem"
	for _, c := range []struct {
		given model.Execution
		want  topology.ChannelTLS
	}{
		{model.Execution{MayHaveUsedTLS: true}, topology.ChannelTLS{On: true}},
		{model.Execution{TLS: missingCertificate}, withoutCertificate},
		{model.Execution{TLS: all}, all},
	} {
		step := model.Step{Kind: model.Repoint, Target: addr(old), Source: addr(next), Wait: actLimit, Execution: c.given}
		eventually(t, "replication with TLS", func() (bool, string) {
			err := s.Do(ctx, step)
			src := look(t, old).Source()
			return err == nil && src.IO == topology.ThreadYes && src.TLS == c.want, fmt.Sprintf("%v, %+v", err, src)
		})
		must(t, servers(t, testConfig()).Do(ctx, model.Step{Kind: model.Detach, Target: addr(old)}))
	}
}

func TestAChannelFromAnotherSiteIsEncrypted(t *testing.T) {
	cert, key := certificate(t, "127.0.0.1")
	top := startReplication(t, lab.Spec{Servers: 2,
		Server: lab.ServerOptions{ExtraArgs: []string{"--ssl-cert=" + cert, "--ssl-key=" + key}}})
	source, standby := top.Servers[0], top.Servers[1]
	cfg, account := testConfig(), testConfig()
	account.User, account.Password, account.TLS.Mode = cfg.ReplicationUser, cfg.ReplicationPassword, session.TLSOff
	cfg.Upstream = &account
	must(t, servers(t, cfg).Do(testContext(t), model.Step{Kind: model.FollowUpstream, Target: addr(standby), Source: addr(source),
		Execution: model.Execution{Upstream: &model.UpstreamPlan{Addresses: []topology.Addr{addr(source)}}}}))
	if channel := look(t, standby).Upstream; channel == nil || !channel.TLS.On || channel.IO != topology.ThreadYes {
		t.Errorf("%+v", channel)
	}
}
