package access

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"slices"
	"time"
)

const (
	// minSecret is the minimum length of a secret, in characters.
	minSecret = 32
	// minDistinct is the minimum number of different characters. A secret with fewer was probably not
	// generated.
	minDistinct = 10
	// secretInfo makes the derived keys different from those of future uses of the secret.
	secretInfo = "remora fleet authority 1" //nolint:gosec // no secret
)

// NewSecret generates a fleet secret of 256 random bits.
func NewSecret() string {
	raw := make([]byte, 32)
	_, _ = rand.Read(raw) // never fails
	return base64.RawURLEncoding.EncodeToString(raw)
}

// CheckSecret returns an error if the secret is too weak. The error does not contain the secret.
func CheckSecret(secret string) error {
	distinct := map[rune]bool{}
	for _, r := range secret {
		distinct[r] = true
	}
	if len(secret) < minSecret || len(distinct) < minDistinct {
		return fmt.Errorf("the secret is too weak: it needs at least %d random characters; generate one with `remora "+
			"secret new`", minSecret)
	}
	return nil
}

// Certificates from a secret do not expire, so that a wrong clock excludes no node. Replace the
// secret instead.
var (
	validFrom = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	validTo   = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)
)

// loopback are the hosts that every certificate of a node contains.
var loopback = []string{"localhost", "127.0.0.1", "::1"}

// authority is the certificate authority that every node derives from the secret.
type authority struct {
	id   string
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// newAuthority derives the authority. Its key depends only on the secret. Its certificate is signed
// again each time, which is harmless for a root certificate.
func newAuthority(secret string) (*authority, error) {
	if err := CheckSecret(secret); err != nil {
		return nil, err
	}
	key, err := deriveKey(secret)
	if err != nil {
		return nil, fmt.Errorf("cannot derive a key from the shared secret: %w", err)
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		return nil, fmt.Errorf("cannot derive a key from the shared secret: %w", err)
	}
	sum := sha256.Sum256(public)
	a := &authority{id: hex.EncodeToString(sum[:8]), key: key}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Remora fleet " + a.id}, NotBefore: validFrom,
		NotAfter: validTo,
		IsCA:     true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, SubjectKeyId: sum[:20],
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err == nil {
		a.cert, err = x509.ParseCertificate(der)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot create the CA certificate: %w", err)
	}
	return a, nil
}

// deriveKey derives a P-256 key, which browsers accept, from the secret. It skips the few numbers
// that are not valid keys.
func deriveKey(secret string) (*ecdsa.PrivateKey, error) {
	for i := range 16 {
		raw, err := hkdf.Key(sha256.New, []byte(secret), nil, fmt.Sprintf("%s/%d", secretInfo, i), 32)
		if err != nil {
			return nil, err
		}
		if key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw); err == nil {
			return key, nil
		}
	}
	return nil, errors.New("no key was found")
}

// issue creates a certificate for a node. It contains the name and the hosts of the node.
func (a *authority) issue(node string, hosts []string) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: node}, NotBefore: validFrom, NotAfter: validTo,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{node},
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, h)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cannot create the certificate for %s: %w", node, err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}

// AuthorityPEM returns the certificate with which clients verify the API without knowing the
// secret. With hosts it is valid only for these names and addresses, and for loopback. So the
// secret is of no use against other sites, even if a browser trusts the certificate.
func AuthorityPEM(secret string, hosts ...string) ([]byte, error) {
	a, err := newAuthority(secret)
	if err != nil {
		return nil, err
	}
	limited := *a.cert
	if len(hosts) > 0 {
		hosts = slices.Concat(hosts, loopback)
	}
	for _, h := range slices.Compact(slices.Sorted(slices.Values(hosts))) {
		if ip, err := netip.ParseAddr(h); err == nil {
			ip = ip.Unmap()
			limited.PermittedIPRanges = append(limited.PermittedIPRanges,
				&net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(ip.BitLen(), ip.BitLen())})
		} else if h != "" {
			limited.PermittedDNSDomains = append(limited.PermittedDNSDomains, h)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, &limited, &limited, a.key.Public(), a.key)
	if err != nil {
		return nil, fmt.Errorf("cannot create the CA certificate: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}
