package fleet_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// A fleet without encryption gets a secret, another secret, and certificates, as
// docs/on-call/symptoms.md says, while clients write. No client notices, and no lease ends.
func TestTheFleetChangesItsSecretUnderLoad(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	l := newLab(t, lab.Options{Logf: t.Logf})
	f, err := fleet.Start(ctx, l, fleet.Options{Unencrypted: true})
	must(t, err)
	load, err := l.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Writers: 16, Pace: 50 * time.Millisecond})
	must(t, err)
	lost := watchLeases(ctx, f)

	secrets := []string{filepath.Join(l.Dir(), "secret1"), filepath.Join(l.Dir(), "secret2")}
	for _, file := range secrets {
		if err := os.WriteFile(file, []byte(access.NewSecret()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	certificates := certify(t, l.Dir(), len(f.Sidecars))
	methods := []func(int) string{
		func(int) string { return "plain: true" },
		func(int) string { return fmt.Sprintf("secret: {file: %q}", secrets[0]) },
		func(int) string { return fmt.Sprintf("secret: {file: %q}", secrets[1]) },
		func(i int) string { return certificates[i] },
	}
	for i := 1; i < len(methods); i++ {
		until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		reconfigure(t, ctx, f, func(node int) string {
			return fmt.Sprintf("%s\naccept_old: {%s, until: %s}\n", methods[i](node), methods[i-1](node), until)
		})
		// Nodes that still use the old method are reported until none is left.
		must(t, lab.Eventually(ctx, "the end of the change", 100*time.Millisecond, func() (bool, string) {
			out := remora(t, ctx, f, "", "status", "-v").stdout
			return strings.Count(out, "no node currently uses such connections") == len(f.Sidecars), out
		}))
		reconfigure(t, ctx, f, func(node int) string { return methods[i](node) + "\n" })
		readyStatus(t, ctx, f).want(t, 0, "leader node")
	}

	changeTokens(t, ctx, f)
	outlastLease(ctx, f)
	load.Stop()
	if s := load.Snapshot(); s.Errors > 0 || s.Acked == 0 {
		t.Errorf("%d writes were acknowledged, with %d errors", s.Acked, s.Errors)
	}
	if n := lost.Load(); n > 0 {
		t.Errorf("%d leases were lost", n)
	}
}

// watchLeases counts the expired leases until ctx ends.
func watchLeases(ctx context.Context, f *fleet.Fleet) *atomic.Int32 {
	var lost atomic.Int32
	go func() {
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		held := make([]bool, len(f.Sidecars))
		for ctx.Err() == nil {
			for i := range held {
				holds := f.LeaseHolds(i)
				if held[i] && !holds && ctx.Err() == nil {
					lost.Add(1)
				}
				held[i] = holds
			}
			<-tick.C
		}
	}()
	return &lost
}

var methodKeys = regexp.MustCompile(`(?m)^(secret|tls|accept_old): .*\n`)

// reconfigure gives each node in turn a new method and makes it reload.
func reconfigure(t *testing.T, ctx context.Context, f *fleet.Fleet, method func(node int) string) {
	t.Helper()
	for i, p := range f.Sidecars {
		old, err := os.ReadFile(p.ConfigFile())
		must(t, err)
		text := methodKeys.ReplaceAllString(string(old), "") + method(i)
		if err := os.WriteFile(p.ConfigFile(), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		const done = "configuration reloaded"
		before := countInLog(t, p, done)
		if err := syscall.Kill(p.PID(), syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		must(t, lab.Eventually(ctx, p.Name+" reads its configuration", 20*time.Millisecond, func() (bool, string) {
			return countInLog(t, p, done) > before, p.LogTail(3)
		}))
	}
}

func countInLog(t *testing.T, p *lab.Process, text string) int {
	t.Helper()
	log, err := os.ReadFile(p.LogFile())
	must(t, err)
	return strings.Count(string(log), text)
}

// changeTokens replaces a token by another one.
func changeTokens(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	for _, args := range []string{"create old --role operate", "create new --role operate --expires 30d", "revoke old"} {
		remora(t, ctx, f, "", append([]string{"token"}, strings.Fields(args)...)...).want(t, 0)
	}
	out := remora(t, ctx, f, "", "token", "list")
	if out.want(t, 0, "new "); strings.Contains(out.stdout, "old ") {
		t.Errorf("the old token is still there:\n%s", out.stdout)
	}
}

// certify creates certificates for n nodes, and returns the tls section of each.
func certify(t *testing.T, dir string, n int) []string {
	t.Helper()
	write := func(name, kind string, der []byte, err error) string {
		file := filepath.Join(dir, name)
		if err == nil {
			err = os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
		}
		must(t, err)
		return file
	}
	newKey := func() *ecdsa.PrivateKey {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		must(t, err)
		return key
	}
	template := func(name string) *x509.Certificate {
		return &x509.Certificate{
			SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
			NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(1000 * time.Hour),
		}
	}
	authority, signer := template("authority"), newKey()
	authority.IsCA, authority.BasicConstraintsValid, authority.KeyUsage = true, true, x509.KeyUsageCertSign
	der, err := x509.CreateCertificate(rand.Reader, authority, authority, signer.Public(), signer)
	ca := write("authority.pem", "CERTIFICATE", der, err)
	var sections []string
	for i := range n {
		name, key := fmt.Sprintf("node%d", i+1), newKey()
		der, err := x509.CreateCertificate(rand.Reader, template(name), authority, key.Public(), signer)
		cert := write(name+".pem", "CERTIFICATE", der, err)
		der, err = x509.MarshalPKCS8PrivateKey(key)
		sections = append(sections, fmt.Sprintf("tls: {ca: %q, cert: %q, key: %q}", ca, cert,
			write(name+".key", "PRIVATE KEY", der, err)))
	}
	return sections
}
