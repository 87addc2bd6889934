package access

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	secretA = "a-secret-of-thirty-two-characters-0123456789"
	secretB = "another-secret-of-thirty-two-characters-98765"
)

// question is sent first, because Raft and HTTP clients also send first.
const question = "who are you?"

// member is a node of a fleet of two. It listens for the other member.
type member struct {
	*Fleet
	name, addr string
}

func quietLog() *slog.Logger { return slog.New(slog.DiscardHandler) }

func listenLocal(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// pair starts n1 and n2 with the given settings. They answer each connection with the verified name
// of the other side.
func pair(t *testing.T, one, two Settings) (members [2]member) {
	t.Helper()
	listeners := [2]net.Listener{listenLocal(t), listenLocal(t)}
	all := []Member{{"n1", []string{listeners[0].Addr().String()}}, {"n2", []string{listeners[1].Addr().String()}}}
	for i, s := range []Settings{one, two} {
		s.Node, s.Members = all[i].Name, all
		f, err := New(s, quietLog())
		if err != nil {
			t.Fatal(err)
		}
		members[i] = member{f, s.Node, all[i].Addrs[0]}
		l := f.Listen(listeners[i], "test", true, 10)
		t.Cleanup(func() { _ = l.Close() })
		go func() {
			for {
				c, err := l.Accept()
				if err != nil {
					return
				}
				id, _ := c.(*Conn).Identity()
				_, _ = io.WriteString(c, "hello "+id.Node+".")
			}
		}()
	}
	return members
}

// hello connects to a member and returns its answer.
func (m member) hello(ctx context.Context, to member) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	c, err := m.Dial(ctx, (&net.Dialer{}).DialContext, to.addr)
	if err != nil {
		return "", err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(5 * time.Second))
	if _, err := io.WriteString(c, question); err != nil {
		return "", err
	}
	var answer []byte
	for len(answer) == 0 || answer[len(answer)-1] != '.' {
		b := make([]byte, 64)
		n, err := c.Read(b)
		if answer = append(answer, b[:n]...); err != nil {
			return string(answer), err
		}
	}
	return string(answer), nil
}

func secretOf(s string) Settings { return Settings{Method: Method{Secret: s}} }

func accepting(now, old Method) Settings {
	return Settings{Method: now, Old: &old, Until: time.Now().Add(time.Hour)}
}

func TestMembersProveTheirNames(t *testing.T) {
	m := pair(t, secretOf(secretA), secretOf(secretA))
	for i, want := range []string{"hello n1.", "hello n2."} {
		if got, err := m[i].hello(t.Context(), m[1-i]); got != want || err != nil {
			t.Errorf("%q, %v; want %q", got, err, want)
		}
	}
}

func TestUnknownHostsAreRefused(t *testing.T) {
	m := pair(t, secretOf(secretA), secretOf(secretB))
	if got, err := m[0].hello(t.Context(), m[1]); err == nil {
		t.Errorf("a node with another secret was answered %q", got)
	}
	plain, err := New(Settings{}, quietLog())
	if err != nil {
		t.Fatal(err)
	}
	if got, err := (member{Fleet: plain}).hello(t.Context(), m[0]); err == nil {
		t.Errorf("a stranger without TLS was answered %q", got)
	}
	conn, err := tls.Dial("tcp", m[0].addr, &tls.Config{InsecureSkipVerify: true})
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	if err == nil {
		t.Error("a stranger without a certificate was answered")
	}
}

// While a fleet changes its method, each node has several states, one after the other. A node must
// reach nodes in the same, the previous and the next state, in both directions.
func TestNodesReachEachOtherDuringAChange(t *testing.T) {
	a, b, plain := Method{Secret: secretA}, Method{Secret: secretB}, Method{}
	ca := newTestCA(t)
	files1, files2 := ca.files("n1"), ca.files("n2")
	for name, change := range map[string][2][2]Method{ // old and new, of each node
		"to encryption":   {{plain, a}, {plain, a}},
		"another secret":  {{a, b}, {a, b}},
		"to certificates": {{a, {Files: files1}}, {a, {Files: files2}}},
		"to a secret":     {{{Files: files1}, a}, {{Files: files2}, a}},
	} {
		t.Run(name, func(t *testing.T) {
			states := func(i int) []Settings {
				from, to := change[i][0], change[i][1]
				return []Settings{{Method: from}, accepting(to, from), {Method: to}}
			}
			for i, one := range states(0) {
				for j, two := range states(1) {
					m := pair(t, one, two)
					_, errOne := m[0].hello(t.Context(), m[1])
					_, errTwo := m[1].hello(t.Context(), m[0])
					if far := i-j == 2 || j-i == 2; far != (errOne != nil) || far != (errTwo != nil) {
						t.Errorf("n1 in state %d, n2 in state %d: %v; %v", i, j, errOne, errTwo)
					}
				}
			}
		})
	}
}

func TestChangeOfMethodIsReportedUntilItIsComplete(t *testing.T) {
	plain := Method{}
	m := pair(t, accepting(Method{Secret: secretA}, plain), Settings{})
	c, err := m[1].Dial(t.Context(), (&net.Dialer{}).DialContext, m[0].addr)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(c, question); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, make([]byte, 7)); err != nil {
		t.Fatal(err)
	}
	if n := m[0].Notices(); len(n) != 1 || !strings.Contains(n[0], "allows connections without encryption until") ||
		!strings.Contains(n[0], "used by unknown clients") {
		t.Errorf("%q", n)
	}

	s := m[0].rules.Load().Settings
	s.Until = time.Now().Add(50 * time.Millisecond)
	if err := m[0].Update(s); err != nil {
		t.Fatal(err)
	}
	_ = c.SetDeadline(time.Now().Add(5 * time.Second))
	if _, err := io.Copy(io.Discard, c); err != nil && os.IsTimeout(err) {
		t.Error("the old connection is still open")
	}
	for time.Now().Before(s.Until) {
		<-time.After(time.Until(s.Until))
	}
	if got, err := m[1].hello(t.Context(), m[0]); err == nil {
		t.Errorf("after the end a node without encryption was answered %q", got)
	}
	if n := m[0].Notices(); len(n) != 1 || !strings.Contains(n[0], "accept_old expired at") {
		t.Errorf("%q", n)
	}
}

// Raft keeps idle connections. One that n1 opened before n2 knew the new method must not count as a
// use of the old method forever.
func TestIdleConnectionDoesNotDelayAChange(t *testing.T) {
	for name, old := range map[string]Method{"no encryption": {}, "another secret": {Secret: secretB}} {
		t.Run(name, func(t *testing.T) {
			now := Method{Secret: secretA}
			m := pair(t, accepting(now, old), Settings{Method: old})
			idle, err := m[0].Dial(t.Context(), (&net.Dialer{}).DialContext, m[1].addr)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = idle.Close() })
			if n := m[0].Notices(); len(n) != 1 || !strings.Contains(n[0], "used by n2") {
				t.Errorf("%q", n)
			}
			s := m[1].rules.Load().Settings
			s.Method, s.Old, s.Until = now, &old, time.Now().Add(time.Hour)
			if err := m[1].Update(s); err != nil {
				t.Fatal(err)
			}
			if _, err := m[0].hello(t.Context(), m[1]); err != nil {
				t.Fatal(err)
			}
			if n := m[0].Notices(); len(n) != 1 || !strings.Contains(n[0], "no node currently uses such connections") {
				t.Errorf("%q", n)
			}
		})
	}
}

// The member gets the secret between the failed TLS handshake and the plain connection.
func TestAConnectionThatMissedAChangeIsClosed(t *testing.T) {
	defer func(d time.Duration) { recheckInterval = d }(recheckInterval)
	recheckInterval = 50 * time.Millisecond
	now := accepting(Method{Secret: secretA}, Method{})
	m := pair(t, now, Settings{})
	var dials atomic.Int32
	c, err := m[0].Dial(t.Context(), func(ctx context.Context, network, addr string) (net.Conn, error) {
		if s := m[1].rules.Load().Settings; dials.Add(1) == 2 {
			s.Method, s.Old, s.Until = now.Method, now.Old, now.Until
			if err := m[1].Update(s); err != nil {
				return nil, err
			}
		}
		return (&net.Dialer{}).DialContext(ctx, network, addr)
	}, m[1].addr)
	if err != nil {
		t.Fatal(err)
	}
	_ = c.SetDeadline(time.Now().Add(3 * time.Second))
	if _, err := io.Copy(io.Discard, c); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the connection was not closed: %v", err)
	}
}

func TestACertificateNamesItsNode(t *testing.T) {
	ca, foreign := newTestCA(t), newTestCA(t)
	good := Settings{Method: Method{Files: ca.files("n1")}}
	for name, tc := range map[string]struct {
		files Files
		want  string
	}{
		"another node":      {ca.files("n1"), "the certificate is for n1, but this node is n2"},
		"no node":           {ca.files("web.example.org"), `does not match any known node; the certificate lists web.example.org`},
		"several nodes":     {ca.files("n1", "n2"), "lists several nodes (n1, n2)"},
		"any name":          {ca.files("*"), "does not match any known node"},
		"expired":           {ca.filesUntil(time.Now().Add(-time.Minute), "n2"), "expired"},
		"another authority": {Files{CA: ca.files("x").CA, Cert: foreign.files("n2").Cert, Key: foreign.files("n2").Key}, "cannot be verified with the CA in"},
	} {
		s := Settings{Node: "n2", Members: []Member{{Name: "n1"}, {Name: "n2"}}, Method: Method{Files: tc.files}}
		if _, err := New(s, quietLog()); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v, want %q", name, err, tc.want)
		}
	}

	m := pair(t, good, Settings{Method: Method{Files: ca.files("n2")}})
	if got, err := m[0].hello(t.Context(), m[1]); got != "hello n1." || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	// N1 uses the address of n2.
	r := m[0].rules.Load().Settings
	r.Members = []Member{r.Members[0], {"n3", r.Members[1].Addrs}, {"n2", nil}}
	if err := m[0].Update(r); err != nil {
		t.Fatal(err)
	}
	if got, err := m[0].hello(t.Context(), m[1]); err == nil || !strings.Contains(err.Error(),
		"is configured as the address of node n3") {
		t.Errorf("%q, %v", got, err)
	}
}

func TestChangedCertificatesAreReloaded(t *testing.T) {
	ca := newTestCA(t)
	files := ca.files("n1")
	m := pair(t, Settings{Method: Method{Files: files}}, Settings{Method: Method{Files: ca.files("n2")}})
	source := m[0].rules.Load().current.(*fileSource)
	before := source.credentials().leaf.Leaf.SerialNumber

	if err := os.WriteFile(files.Cert, []byte("half a certificate"), 0o600); err != nil {
		t.Fatal(err)
	}
	source.next = time.Time{}
	if now := source.credentials().leaf.Leaf.SerialNumber; now.Cmp(before) != 0 {
		t.Error("a broken certificate replaced a good one")
	}
	if _, err := m[0].hello(t.Context(), m[1]); err != nil {
		t.Error(err)
	}

	ca.filesUntil(time.Now().Add(time.Hour), "n1")
	source.next = time.Time{}
	if now := source.credentials().leaf.Leaf.SerialNumber; now.Cmp(before) == 0 {
		t.Error("the new certificate is not in use")
	}
	if got, err := m[0].hello(t.Context(), m[1]); got != "hello n1." || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if n := m[0].Notices(); len(n) != 1 || !strings.Contains(n[0], "renew it") {
		t.Errorf("%q", n)
	}
}

func TestWeakSecretsAreRefused(t *testing.T) {
	for _, weak := range []string{"short", strings.Repeat("a", 64), strings.Repeat("abc", 20)} {
		if err := CheckSecret(weak); err == nil || strings.Contains(err.Error(), weak) {
			t.Errorf("%q: %v", weak, err)
		}
	}
	seen := []string{}
	for range 100 {
		s := NewSecret()
		if err := CheckSecret(s); err != nil || slices.Contains(seen, s) {
			t.Errorf("%q: %v", s, err)
		}
		seen = append(seen, s)
	}
}

func TestClientWithoutASecretSendsNothingUnencrypted(t *testing.T) {
	received := make(chan string, 1)
	l := listenLocal(t)
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		b := make([]byte, 1024)
		n, _ := c.Read(b)
		received <- string(b[:n])
	}()
	f, err := New(Settings{}, quietLog())
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+l.Addr().String(), nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer hunter2")
	if res, err := (&http.Client{Transport: f.Transport((&net.Dialer{}).DialContext)}).Do(req); err == nil {
		t.Errorf("answered with %s", res.Status)
	}
	if got := <-received; got == "" || got[0] != tlsHandshake || strings.Contains(got, "hunter2") {
		t.Errorf("sent %q", got)
	}
}

func TestNodesThatDoNotAcceptEachOtherAreReported(t *testing.T) {
	m := pair(t, secretOf(secretA), secretOf(secretB))
	if _, err := m[0].hello(t.Context(), m[1]); err == nil {
		t.Fatal("a node with another secret was answered")
	}
	n := m[0].Notices()
	if len(n) != 1 || !strings.Contains(n[0],
		"authentication between this node and n2 failed: the certificate for \"n2\"") {
		t.Errorf("%q", n)
	}
}

func TestAMemberThatStopsIsNotReportedAsAFailedAuthentication(t *testing.T) {
	m := pair(t, secretOf(secretA), secretOf(secretA))
	stopping := listenLocal(t)
	go func() {
		if c, err := stopping.Accept(); err == nil {
			_ = c.Close()
		}
	}()
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, stopping.Addr().String())
	}
	if _, err := m[0].Dial(t.Context(), dial, m[1].addr); err == nil {
		t.Fatal("a closed connection was accepted")
	}
	if n := m[0].Notices(); len(n) > 0 {
		t.Errorf("%q", n)
	}
}

// Verifying a long chain of forged certificates takes much longer than sending it.
func TestAForgedChainIsNotChecked(t *testing.T) {
	m := pair(t, secretOf(secretA), secretOf(secretA))
	ca := newTestCA(t)
	files := ca.files("n1")
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	for range maxChain {
		pair.Certificate = append(pair.Certificate, ca.cert.Raw)
	}
	chain := make([]*x509.Certificate, len(pair.Certificate))
	for i, der := range pair.Certificate {
		chain[i], err = x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
	}
	r := m[0].rules.Load()
	if _, err := r.verify(chain, r.accepted()...); err == nil ||
		!strings.Contains(err.Error(), "the chain has 5 certificates, but the limit is 4") {
		t.Error(err)
	}

	for len(pair.Certificate) < 100 { // more than allowed
		pair.Certificate = append(pair.Certificate, ca.cert.Raw)
	}
	conn, err := tls.Dial("tcp", m[0].addr, &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}})
	if err == nil {
		_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
		_, err = conn.Read(make([]byte, 1))
	}
	if err == nil || os.IsTimeout(err) {
		t.Errorf("the connection was not closed: %v", err)
	}
}
