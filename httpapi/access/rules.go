package access

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
)

// rules are Settings with the credentials that were read for them.
type rules struct {
	Settings
	current source // nil: no encryption
	old     source // nil: none, no encryption, or expired before it was read
}

// method returns the ID of the current credentials; "": no encryption.
func (r *rules) method() string {
	if r.current == nil {
		return ""
	}
	return r.current.credentials().id
}

// acceptsOld reports whether the old method is still accepted.
func (r *rules) acceptsOld() bool { return r.Old != nil && time.Now().Before(r.Until) }

// acceptsPlain reports whether connections without encryption are accepted.
func (r *rules) acceptsPlain() bool { return r.current == nil || (r.acceptsOld() && r.Old.none()) }

// accepted returns the valid credentials, starting with the preferred ones.
func (r *rules) accepted() []*credentials {
	var list []*credentials
	if r.current != nil {
		list = append(list, r.current.credentials())
	}
	if r.old != nil && r.acceptsOld() {
		list = append(list, r.old.credentials())
	}
	return list
}

// idSuffix follows the ID of the credentials in the TLS server name. With this name a member tells
// the other side which credentials it uses.
const idSuffix = ".remora.invalid"

// serverConfig returns the configuration for an incoming connection. Members must present a
// certificate. Users need none.
func (r *rules) serverConfig(hello *tls.ClientHelloInfo, membersOnly bool, out *verified) *tls.Config {
	list := r.accepted()
	use := list[0]
	for _, c := range list {
		if hello.ServerName == c.id+idSuffix {
			use = c
		}
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{use.leaf}, SessionTicketsDisabled: true,
		ClientAuth: tls.RequestClientCert, ClientCAs: use.roots,
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 && !membersOnly {
				return nil
			}
			var err error
			*out, err = r.verify(s.PeerCertificates, r.accepted()...)
			return err
		},
	}
}

// clientConfig returns the configuration for a connection to the member at addr.
func (r *rules) clientConfig(addr string, out *verified) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: r.current.credentials().id + idSuffix,
		// The certificate is verified below, against the authorities of each accepted method, and by
		// the name of the node instead of a host name.
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection does it
		VerifyConnection: func(s tls.ConnectionState) (err error) {
			*out, err = r.verify(s.PeerCertificates, r.accepted()...)
			if err != nil {
				return err
			}
			if host, _, _ := net.SplitHostPort(addr); len(r.Members) == 0 && !hasName(s.PeerCertificates[0], host) {
				return fmt.Errorf("expected a certificate for %s, but the server's certificate lists %s", host,
					cmp.Or(strings.Join(namesIn(s.PeerCertificates[0]), ", "), "no host name"))
			}
			if want := r.memberAt(addr); want != "" && want != out.node {
				return fmt.Errorf("%s is configured as the address of node %s, but the server there presented the "+
					"certificate for node %s", addr, want, out.node)
			}
			return nil
		},
		// TLS calls this function after it has verified the server's certificate.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &out.by.leaf, nil },
	}
}

// maxChain is the maximum number of certificates in a chain. Verifying a forged chain of a hundred
// certificates takes 0.1 s of CPU time.
const maxChain = 4

// verified is the result of a verified certificate.
type verified struct {
	node string
	by   *credentials
}

// checkOwn returns why other nodes would refuse this node's certificate.
func (r *rules) checkOwn(c *credentials) error {
	if len(r.Members) == 0 || len(c.leaf.Certificate) == 0 {
		return nil
	}
	chain, err := x509.ParseCertificates(slices.Concat(c.leaf.Certificate...))
	if err != nil {
		return err
	}
	own, err := r.verify(chain, c)
	if err == nil && own.node != r.Node {
		err = fmt.Errorf("the certificate is for %s, but this node is %s", own.node, r.Node)
	}
	return err
}

// checkOld does the same for the old method. It accepts an expired certificate, because that may be
// the reason for the change.
func (r *rules) checkOld(c *credentials) error {
	err := r.checkOwn(c)
	if invalid := (x509.CertificateInvalidError{}); errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		return nil
	}
	return err
}

// verify checks a member's certificate against the given credentials.
func (r *rules) verify(chain []*x509.Certificate, by ...*credentials) (verified, error) {
	switch {
	case len(chain) == 0:
		return verified{}, errors.New("no certificate was presented")
	case len(chain) > maxChain:
		return verified{}, fmt.Errorf("the chain has %d certificates, but the limit is %d", len(chain), maxChain)
	}
	opts := x509.VerifyOptions{
		Intermediates: x509.NewCertPool(),
		// Both usages are accepted, because public authorities no longer sign certificates for clients.
		// The name in the certificate identifies the node.
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, c := range chain[1:] {
		opts.Intermediates.AddCert(c)
	}
	var first error
	for _, c := range by {
		opts.Roots = c.roots
		_, err := chain[0].Verify(opts)
		if err == nil && c.isDerived && len(r.Members) > 0 { // the node may be new
			return verified{chain[0].Subject.CommonName, c}, nil
		}
		if err == nil {
			node, err := r.nodeOf(chain[0])
			return verified{node, c}, err
		}
		if first == nil {
			first = fmt.Errorf("the certificate for %q, issued by %q, cannot be verified with the %s: %w",
				chain[0].Subject.CommonName, chain[0].Issuer.CommonName, c.what, err)
		}
	}
	return verified{}, first
}

// nodeOf returns the member that a certificate names, by node name or host name. It does not accept
// wildcards. A client that knows no members compares the host name instead.
func (r *rules) nodeOf(cert *x509.Certificate) (string, error) {
	if len(r.Members) == 0 {
		return "", nil
	}
	for _, names := range []func(Member) []string{
		func(m Member) []string { return []string{m.Name} },
		Member.hosts,
	} {
		var found []string
		for _, m := range r.Members {
			if slices.ContainsFunc(names(m), func(name string) bool { return hasName(cert, name) }) {
				found = append(found, m.Name)
			}
		}
		switch len(found) {
		case 0:
		case 1:
			return found[0], nil
		default:
			return "", fmt.Errorf("the certificate for %q lists several nodes (%s); give each node its own certificate",
				cert.Subject.CommonName, strings.Join(found, ", "))
		}
	}
	names := cmp.Or(strings.Join(namesIn(cert), ", "),
		"no host name. Add the name of its node as a subject alternative name")
	return "", fmt.Errorf("the certificate for %q does not match any known node; the certificate lists %s",
		cert.Subject.CommonName, names)
}

func hasName(cert *x509.Certificate, name string) bool {
	if ip := net.ParseIP(name); ip != nil {
		return slices.ContainsFunc(cert.IPAddresses, ip.Equal)
	}
	return slices.ContainsFunc(cert.DNSNames, func(have string) bool { return strings.EqualFold(have, name) })
}

func namesIn(cert *x509.Certificate) []string {
	return slices.Concat(cert.DNSNames, xslices.Map(cert.IPAddresses, net.IP.String))
}

// memberAt returns the member with an address; "": the address is not configured.
func (r *rules) memberAt(addr string) string {
	m, _ := xslices.Find(r.Members, func(m Member) bool { return slices.Contains(m.Addrs, addr) })
	return m.Name
}
