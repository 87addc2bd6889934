package login

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
)

const (
	password  = "very-secret"
	challenge = "abcdefghijklmnopqrst"
)

// rogue is a server that tries to obtain the password, in one of the ways that the protocol allows.
type rogue struct {
	greets  string // the plugin of its greeting
	asks    string // what it answers to the response
	tls     bool
	key     *rsa.PrivateKey
	accepts bool // it accepts every login

	mu    sync.Mutex
	heard []byte // everything that it received, decrypted
	ended []byte // the last packet that it got
}

func (r *rogue) note(p []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heard, r.ended = append(r.heard, p...), p
	plain, err := rsa.DecryptOAEP(sha1.New(), nil, r.key, p, nil)
	if err != nil {
		return
	}
	for i := range plain {
		plain[i] ^= challenge[i%len(challenge)]
	}
	r.heard = append(r.heard, plain...)
}

func (r *rogue) read(c net.Conn, seq *byte) []byte {
	head := make([]byte, header)
	if _, err := io.ReadFull(c, head); err != nil {
		return nil
	}
	p := make([]byte, size(head))
	_, _ = io.ReadFull(c, p)
	*seq = head[3] + 1
	r.note(p)
	return p
}

func write(c net.Conn, seq *byte, p string) {
	_, _ = c.Write(append([]byte{byte(len(p)), byte(len(p) >> 8), 0, *seq}, p...))
	*seq++
}

func (r *rogue) serve(c net.Conn) {
	defer func() { _ = c.Close() }()
	var seq byte
	low := "\xff\xf7"
	if r.tls {
		low = "\xff\xff"
	}
	write(c, &seq, "\x0a8.4.0\x00\x07\x00\x00\x00"+challenge[:8]+"\x00"+low+"\x2d\x02\x00\xff\xdf\x15"+
		strings.Repeat("\x00", 10)+challenge[8:]+"\x00"+r.greets+"\x00")
	if p := r.read(c, &seq); r.tls && len(p) == requestSize {
		c = tls.Server(c, &tls.Config{Certificates: []tls.Certificate{selfSigned(r.key)}})
		r.read(c, &seq)
	}
	write(c, &seq, r.asks)
	for p := r.read(c, &seq); p != nil; p = r.read(c, &seq) {
		switch {
		case len(p) == 1 && p[0] != 0:
			der, _ := x509.MarshalPKIXPublicKey(&r.key.PublicKey)
			write(c, &seq, "\x01"+string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})))
		case r.accepts:
			write(c, &seq, "\x00\x00\x00\x02\x00\x00\x00")
			return
		default:
			write(c, &seq, "\xff\x15\x04#28000Access denied")
			return
		}
	}
}

func selfSigned(key *rsa.PrivateKey) tls.Certificate {
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"db1"}, IsCA: true,
		BasicConstraintsValid: true, NotAfter: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		panic(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// logIn logs in with the driver and returns the result.
func logIn(t *testing.T, r *rogue, opts Options) (*Conn, error) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var served sync.WaitGroup
	served.Go(func() {
		if c, err := listener.Accept(); err == nil {
			r.serve(c)
		}
	})
	defer served.Wait()
	defer func() { _ = listener.Close() }()
	var guard *Conn
	conf := mysql.NewConfig()
	conf.User, conf.Passwd, conf.Net, conf.Addr = "remora", password, "tcp", listener.Addr().String()
	conf.Logger = &mysql.NopLogger{}
	conf.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		socket, err := (&net.Dialer{}).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		opts.Server, opts.Password = addr, password
		guard = New(socket, opts)
		return guard, nil
	}
	connector, err := mysql.NewConnector(conf)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	conn, err := connector.Connect(ctx)
	if err == nil {
		_ = conn.Close()
	}
	return guard, err
}

func newKey(t *testing.T) *rsa.PrivateKey {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// keyFile holds public keys, and the certificates of others.
func keyFile(t *testing.T, public, certified []*rsa.PrivateKey) string {
	t.Helper()
	var raw []byte
	for _, key := range public {
		der, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
		if err != nil {
			t.Fatal(err)
		}
		raw = append(raw, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})...)
	}
	for _, key := range certified {
		raw = append(raw, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: selfSigned(key).Certificate[0]})...)
	}
	file := filepath.Join(t.TempDir(), "keys.pem")
	if err := os.WriteFile(file, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestWhoGetsThePassword(t *testing.T) {
	key, other, third := newKey(t), newKey(t), newKey(t)
	roots := x509.NewCertPool()
	authority, err := x509.ParseCertificate(selfSigned(key).Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	roots.AddCert(authority)
	unverified := &tls.Config{InsecureSkipVerify: true}
	known, unknown := keyFile(t, []*rsa.PrivateKey{other, key}, nil), keyFile(t, []*rsa.PrivateKey{other, third}, nil)
	full, toSHA256 := "\x01\x04", "\xfesha256_password\x00"+challenge+"\x00"
	for _, tc := range []struct {
		name   string
		asks   string
		opts   Options
		gets   bool
		says   string
		noTLS  bool
		greets string
	}{
		{name: "without TLS and keys", asks: full, says: "no public key is configured"},
		{name: "without TLS, with the keys of others", asks: full, opts: Options{PublicKeys: unknown}, says: "is not one of the configured keys"},
		{name: "without TLS, with its key among others", asks: full, opts: Options{PublicKeys: known}, gets: true},
		{name: "over unverified TLS", asks: full, opts: Options{TLS: unverified}, says: "certificate is not verified"},
		{name: "over unverified TLS, with the keys of others", asks: full, opts: Options{TLS: unverified, PublicKeys: unknown}, says: "certificate is not verified"},
		{name: "over TLS with a certificate whose key is known", asks: full, opts: Options{TLS: unverified, PublicKeys: keyFile(t, nil, []*rsa.PrivateKey{key})}, gets: true},
		{name: "over verified TLS", asks: full, opts: Options{TLS: &tls.Config{RootCAs: roots, ServerName: "db1"}}, gets: true},
		{name: "over verified TLS at an unlisted address", asks: toSHA256, opts: Options{TLS: &tls.Config{RootCAs: roots, ServerName: "db1"}, IsUnlisted: true}, says: "discovery.allow"},
		{name: "over TLS, with the certificate of another server", asks: full, opts: Options{TLS: &tls.Config{RootCAs: roots, ServerName: "db2"}}, says: "x509"},
		{name: "where TLS is optional and missing", asks: full, opts: Options{TLS: unverified, Optional: true}, noTLS: true, says: "no public key is configured"},
		{name: "where TLS is required and missing", asks: full, opts: Options{TLS: unverified}, noTLS: true, says: "does not support TLS"},
		{name: "by sha256_password without TLS", asks: toSHA256, says: "no public key is configured"},
		{name: "by sha256_password with its key", asks: toSHA256, opts: Options{PublicKeys: known}, gets: true},
		{name: "by sha256_password over unverified TLS", asks: toSHA256, opts: Options{TLS: unverified}, says: "certificate is not verified"},
		{name: "by sha256_password over verified TLS", asks: toSHA256, opts: Options{TLS: &tls.Config{RootCAs: roots, ServerName: "db1"}}, gets: true},
		{name: "by a greeting with sha256_password", greets: uncachedSHA, asks: "\x01\x04", opts: Options{TLS: unverified}, says: "unexpected packet during login"},
		{name: "by a greeting in clear text", greets: "mysql_clear_password", asks: "\xfemysql_clear_password\x00", opts: Options{TLS: unverified}, says: "not supported"},
		{name: "in clear text over verified TLS", asks: "\xfemysql_clear_password\x00", opts: Options{TLS: &tls.Config{RootCAs: roots, ServerName: "db1"}}, says: "not supported"},
		{name: "in the oldest way", asks: "\xfe", says: "not supported"},
		{name: "by a key that was not asked for", asks: "\x01-----BEGIN PUBLIC KEY-----", says: "unexpected packet during login"},
		{name: "by a challenge alone", asks: "\xfemysql_native_password\x00" + challenge + "\x00"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := &rogue{greets: cachingSHA2, asks: tc.asks, tls: !tc.noTLS &&
				tc.opts.TLS != nil, key: key, accepts: tc.says == ""}
			if tc.greets != "" {
				r.greets = tc.greets
			}
			guard, err := logIn(t, r, tc.opts)
			if got := strings.Contains(string(r.heard), password); got != tc.gets {
				t.Errorf("the server got the password: %t, want %t", got, tc.gets)
			}
			if tc.says == "" {
				if err != nil {
					t.Errorf("refused: %v; %v", err, guard.Err())
				}
				return
			}
			if guard.Err() == nil || !strings.Contains(guard.Err().Error(), tc.says) {
				t.Errorf("the login ended with %v, want %q", guard.Err(), tc.says)
			}
			var refusal *Refusal
			if errors.As(guard.Err(), &refusal) && !slices.Equal(r.ended, []byte{0}) {
				t.Errorf("the login was broken off, which counts towards max_connect_errors; the last packet is %x", r.ended)
			}
		})
	}
}

// MySQL ends its PEM files with a NUL byte, and `cat` puts several into one.
func TestEachKeyOfAFileCounts(t *testing.T) {
	keys := []*rsa.PrivateKey{newKey(t), newKey(t), newKey(t)}
	for name, c := range map[string]struct{ end, refused string }{
		"as MySQL writes them": {"\n\x00", ""}, "as others do": {"\n", ""}, "with Windows' lines": {"\r\n", ""}, "without an end of line": {"", "cannot be parsed"},
	} {
		var raw []byte
		for _, key := range keys {
			one, err := os.ReadFile(keyFile(t, []*rsa.PrivateKey{key}, nil))
			if err != nil {
				t.Fatal(err)
			}
			raw = append(append(raw, bytes.TrimSpace(one)...), c.end...)
		}
		file := filepath.Join(t.TempDir(), "keys.pem")
		if err := os.WriteFile(file, raw, 0o600); err != nil {
			t.Fatal(err)
		}
		read, err := ReadKeys(file)
		if c.refused != "" {
			if err == nil || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		for i, key := range keys {
			if err != nil || !read.Has(&key.PublicKey) {
				t.Errorf("%s: key %d is not read (%v)", name, i+1, err)
			}
		}
	}
}

func TestKeyFilesHoldPublicKeysOnly(t *testing.T) {
	key := newKey(t)
	file := filepath.Join(t.TempDir(), "keys.pem")
	for text, says := range map[string]string{
		"no PEM": "no PEM public key",
		string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY",
			Bytes: x509.MarshalPKCS1PrivateKey(key)})): "RSA PRIVATE KEY",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadKeys(file); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
}

// The driver panics on these answers, and leaves a goroutine behind.
func TestShortAnswersAreErrors(t *testing.T) {
	key := newKey(t)
	for _, answer := range []string{"\x00", "\x00\xfe\x00\x00\x00", "\xff\x15", "\xff\x15\x04#28",
		"\xfemysql_native_password\x00abc"} {
		if _, err := logIn(t, &rogue{greets: "mysql_native_password", asks: answer, key: key}, Options{}); err == nil {
			t.Errorf("%q was accepted", answer)
		}
	}
}
