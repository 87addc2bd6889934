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
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// authority signs the certificates of nodes.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority(t *testing.T, name string) *authority {
	a := &authority{}
	a.cert, a.key = a.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign})
	return a
}

func (a *authority) sign(t *testing.T, template *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template.SerialNumber = big.NewInt(time.Now().UnixNano())
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(1000*time.Hour)
	parent, signer := template, key
	if a.cert != nil {
		parent, signer = a.cert, a.key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	must(t, err)
	cert, err := x509.ParseCertificate(der)
	must(t, err)
	return cert, key
}

func write(t *testing.T, file, kind string, ders ...[]byte) {
	t.Helper()
	var text []byte
	for _, der := range ders {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})...)
	}
	must(t, os.WriteFile(file, text, 0o600))
}

// certify replaces a node's certificate, and its key after that.
func (a *authority) certify(t *testing.T, files access.Files, node string) {
	t.Helper()
	cert, key := a.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: node}, DNSNames: []string{node}})
	der, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	write(t, files.Cert, "CERTIFICATE", cert.Raw)
	write(t, files.Key, "PRIVATE KEY", der)
}

func trust(t *testing.T, files access.Files, authorities ...*authority) {
	t.Helper()
	var ders [][]byte
	for _, a := range authorities {
		ders = append(ders, a.cert.Raw)
	}
	write(t, files.CA, "CERTIFICATE", ders...)
}

func filesIn(dir, name string) access.Files {
	return access.Files{CA: filepath.Join(dir, name+"-ca.pem"), Cert: filepath.Join(dir, name+".pem"),
		Key: filepath.Join(dir, name+".key")}
}

// speaks waits until a node accepts, or no longer accepts, a client with the current certificate of
// node1.
func speaks(t *testing.T, ctx context.Context, f *fleet.Fleet, i int, files access.Files, want bool) {
	t.Helper()
	s := access.Settings{Node: "node1", Method: access.Method{Files: files}}
	for i, addr := range f.APIs {
		s.Members = append(s.Members, access.Member{Name: fmt.Sprintf("node%d", i+1), Addrs: []string{addr}})
	}
	members, err := access.New(s, slog.New(slog.DiscardHandler))
	must(t, err)
	transport := members.Transport((&net.Dialer{}).DialContext)
	transport.DisableKeepAlives = true
	client := api.NewClient(members.URL(f.APIs[i]), "", transport)
	eventually(t, ctx, fmt.Sprintf("node%d to accept %s: %v", i+1, files.Cert, want), func() (bool, string) {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err := api.GetStatus.Send(ctx, client)
		return (err == nil) == want, fmt.Sprint(err)
	})
}

// A fleet changes from a secret to certificates, and then to another authority, as in
// docs/on-call/symptoms.md. Its clients notice nothing. If only one node gets a new authority, that
// node is cut off until its files are corrected.
func TestTheAuthorityIsReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	ctx, f, load := start(t, measured, lab.LoadOptions{Writers: 6, Pace: 10 * time.Millisecond})
	old, current := newAuthority(t, "old"), newAuthority(t, "current")
	dir := f.Lab.Dir()
	nodes := make([]access.Files, len(f.APIs))
	began := time.Now()
	step := func(name string, change func(i int, node string)) {
		t.Helper()
		for i := range nodes {
			change(i, fmt.Sprintf("node%d", i+1))
		}
		must(t, f.Converged(ctx))
		w := load.Window(began, time.Now())
		t.Logf("%s: %s", name, w)
		for _, e := range w.Failures {
			t.Errorf("%s: a client saw it: %s", name, e)
		}
	}
	user := func(name string, by *authority, trusted ...*authority) access.Files {
		files := filesIn(dir, name)
		by.certify(t, files, "node1")
		trust(t, files, trusted...)
		return files
	}
	byOld, byCurrent, last := user("by-old", old, old, current), user("by-current", current, old, current),
		user("last", current, current)

	step("from the secret to certificates", func(i int, node string) {
		nodes[i] = filesIn(dir, node)
		old.certify(t, nodes[i], node)
		trust(t, nodes[i], old)
		file := f.Sidecars[i].ConfigFile()
		raw, err := os.ReadFile(file)
		must(t, err)
		secret := fmt.Sprintf("secret: {file: %q}\n", f.SecretFile)
		text := strings.Replace(string(raw), secret,
			fmt.Sprintf("tls: {ca: %q, cert: %q, key: %q}\naccept_old: {until: %s, %s}\n",
				nodes[i].CA, nodes[i].Cert, nodes[i].Key, time.Now().Add(time.Hour).UTC().Format(time.RFC3339),
				strings.TrimSpace(secret)), 1)
		must(t, os.WriteFile(file, []byte(text), 0o600))
		must(t, syscall.Kill(f.Sidecars[i].PID(), syscall.SIGHUP))
		speaks(t, ctx, f, i, byOld, true)
	})
	step("a second authority", func(i int, _ string) {
		trust(t, nodes[i], old, current)
		speaks(t, ctx, f, i, byCurrent, true)
	})
	step("certificates of the second one", func(i int, node string) {
		current.certify(t, nodes[i], node)
		speaks(t, ctx, f, i, last, true)
	})
	step("without the first one", func(i int, _ string) {
		trust(t, nodes[i], current)
		speaks(t, ctx, f, i, byOld, false)
	})

	foreign := newAuthority(t, "foreign")
	trust(t, nodes[2], foreign)
	foreign.certify(t, nodes[2], "node3")
	eventually(t, ctx, "node3 to be missed", func() (bool, string) {
		s, err := f.Status(ctx)
		if err != nil {
			return false, err.Error()
		}
		missed := slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool {
			return n.Name == "node3" && (n.ReportAge == nil || n.ReportAge.D() > 2*time.Second)
		})
		return missed, fmt.Sprintf("%+v", s.Nodes)
	})
	current.certify(t, nodes[2], "node3")
	trust(t, nodes[2], current)
	must(t, f.Converged(ctx))
}
