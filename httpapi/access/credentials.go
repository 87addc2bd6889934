package access

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/pemfile"
)

// Method is how the members of a fleet authenticate: with certificates that each node derives from
// a secret, or with the operator's own. The zero Method means connections without encryption.
type Method struct {
	Secret string
	Files  Files
	// Authority is the text of a CA file, for a client that only verifies another fleet.
	Authority string
}

// Files are the operator's certificates in PEM form.
type Files struct {
	CA   string `yaml:"ca"`   // certificates of the authorities that signed the nodes' certificates
	Cert string `yaml:"cert"` // this node's certificate with intermediate certificates
	Key  string `yaml:"key"`
}

func (m Method) none() bool { return m == Method{} }

// credentials are the certificate of a node and the authorities that it trusts.
type credentials struct {
	// id identifies the authorities. While a fleet changes its method, the two sides of a connection
	// agree on one with it.
	id    string
	what  string // description for messages
	roots *x509.CertPool
	// isDerived is true if the authority comes from the fleet secret, and signs only nodes.
	isDerived bool
	leaf      tls.Certificate // empty: a client without a certificate
	// notAfter is the end of the certificate; zero: none.
	notAfter time.Time
}

// source returns the current credentials of a method.
type source interface{ credentials() *credentials }

// open reads the credentials of a method for the first time. If node is empty, they contain only
// the authorities, to verify others.
func (m Method) open(node string, hosts []string, check func(*credentials) error, fleet *Fleet) (source, error) {
	if m.Authority != "" {
		roots, id, err := readAuthorities([]byte(m.Authority))
		if err != nil {
			return nil, fmt.Errorf("the CA of the other site %w", err)
		}
		return &credentials{id: id, what: "CA of the other site", roots: roots}, nil
	}
	if m.Secret == "" {
		f := &fileSource{files: m.Files, check: check, fleet: fleet}
		return f, f.load()
	}
	a, err := newAuthority(m.Secret)
	if err != nil {
		return nil, err
	}
	leaf, err := a.issue(node, hosts)
	if err != nil {
		return nil, err
	}
	c := &credentials{id: a.id, what: "fleet secret " + a.id, roots: x509.NewCertPool(), leaf: leaf,
		isDerived: true}
	c.roots.AddCert(a.cert)
	return c, nil
}

func (c *credentials) credentials() *credentials { return c }

const (
	// checkFiles is the shortest interval at which the files are checked.
	checkFiles = time.Second
	// readFiles is how long a connection waits for the files, because the disk may hang. After that
	// the old ones stay in use.
	readFiles = 500 * time.Millisecond
)

// fileSource reads the operator's certificates, and reads them again when they change.
type fileSource struct {
	files Files
	check func(*credentials) error // returns why other nodes would refuse the credentials
	fleet *Fleet
	seen  string // sizes and times of the files that were read last; only used by the reading goroutine

	mu      sync.Mutex
	reading bool
	next    time.Time
	current *credentials
	failure error // why the newest files are not in use
}

func (f *fileSource) credentials() *credentials {
	if f.begin() {
		async.Abandonable(context.Background(), readFiles, f.refresh)
	}
	return f.inUse()
}

func (f *fileSource) inUse() *credentials {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.current
}

// begin reports whether the caller must check the files now.
func (f *fileSource) begin() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	if f.reading || !now.After(f.next) {
		return false
	}
	f.reading, f.next = true, now.Add(checkFiles)
	return true
}

// refresh reads changed files. It also repeats a failed attempt, because problems may disappear
// without a change of the file: a certificate that is not valid yet, or a wrong owner.
func (f *fileSource) refresh() {
	changed := f.state() != f.seen
	if changed || f.trouble() != nil {
		before := f.inUse()
		if err := f.load(); err == nil {
			f.fleet.log.Info("certificate reloaded", "file", f.files.Cert, "valid_until", f.inUse().notAfter)
		} else if changed {
			f.fleet.log.Warn("certificate not reloaded", "error", err)
		}
		if f.inUse().id != before.id {
			go f.fleet.endAllOutdated() // a removed authority may have signed their certificates
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reading = false
}

// trouble returns why the newest files are not in use; nil: they are.
func (f *fileSource) trouble() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.failure
}

// state returns a text that changes when one of the files changes.
func (f *fileSource) state() string {
	var b strings.Builder
	for _, name := range []string{f.files.CA, f.files.Cert, f.files.Key} {
		if info, err := os.Stat(name); err == nil {
			fmt.Fprintf(&b, "%d %d ", info.Size(), info.ModTime().UnixNano())
		}
	}
	return b.String()
}

// load reads the files. It uses them only if all of them are valid and belong together.
func (f *fileSource) load() error {
	f.seen = f.state()
	c, err := f.read()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failure = err
	if err == nil {
		f.current = c
	}
	return err
}

func (f *fileSource) read() (*credentials, error) {
	c := &credentials{what: "CA in " + f.files.CA}
	raw, err := pemfile.Read(f.files.CA)
	if err != nil {
		return nil, fmt.Errorf("cannot read the CA certificates: %w", err)
	}
	c.roots, c.id, err = readAuthorities(raw)
	if err != nil {
		return nil, fmt.Errorf("the CA file %s %w", f.files.CA, err)
	}
	if f.files.Cert != "" || f.files.Key != "" {
		c.leaf, err = pemfile.KeyPair(f.files.Cert, f.files.Key)
		if err != nil {
			return nil, fmt.Errorf("cannot load the certificate and its key: %w", err)
		}
		c.notAfter = c.leaf.Leaf.NotAfter
	}
	if err := f.check(c); err != nil {
		return nil, fmt.Errorf("%s: %w", f.files.Cert, err)
	}
	return c, nil
}

// readAuthorities reads certificates in PEM format. The returned ID does not depend on their order.
func readAuthorities(raw []byte) (*x509.CertPool, string, error) {
	pool, sums := x509.NewCertPool(), []string{}
	for {
		var block *pem.Block
		block, raw = pem.Decode(raw)
		if block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, "", fmt.Errorf("contains a certificate that cannot be parsed: %w", err)
		}
		pool.AddCert(cert)
		sum := sha256.Sum256(cert.Raw)
		sums = append(sums, string(sum[:]))
	}
	if len(sums) == 0 {
		return nil, "", errors.New("contains no PEM certificate")
	}
	slices.Sort(sums)
	id := sha256.Sum256([]byte(strings.Join(slices.Compact(sums), "")))
	return pool, hex.EncodeToString(id[:8]), nil
}
