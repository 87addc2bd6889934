package access

import (
	"crypto/x509"
	"testing"
)

func TestThePrintedAuthorityIsValidOnlyForTheFleet(t *testing.T) {
	secret, roots := NewSecret(), x509.NewCertPool()
	text, err := AuthorityPEM(secret, "node_1", "10.0.0.1")
	if err != nil || !roots.AppendCertsFromPEM(text) {
		t.Fatal(err)
	}
	a, _ := newAuthority(secret)
	for host, valid := range map[string]bool{"10.0.0.1": true, "::1": true, "bank.example": false, "10.0.0.2": false} {
		issued, _ := a.issue("node_1", append([]string{host}, loopback...))
		leaf, _ := x509.ParseCertificate(issued.Certificate[0])
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host}); (err == nil) != valid {
			t.Errorf("%s: %v", host, err)
		}
	}
}
