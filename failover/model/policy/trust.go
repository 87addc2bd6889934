package policy

import (
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// TrustedServer is a server that may receive passwords, because a person with the fleet's secret
// has accepted it.
type TrustedServer struct {
	// Server is its address.
	Server topology.Addr `json:"server"`
	// Keys are its accepted keys, the newest last. A server that never asks for the password, or that
	// a CA verifies, needs none.
	Keys []ServerKey `json:"keys,omitempty"`
}

// ServerKey is the TLS certificate of a server, or the RSA key with which it receives passwords
// without TLS.
type ServerKey struct {
	// Fingerprint is the SHA-256 sum of the certificate or the key, as openssl prints it.
	Fingerprint string `json:"fingerprint"`
	// PEM is the certificate or the public key.
	PEM string `json:"pem"`
}

// IsCertificate reports whether the key identifies the server in a TLS connection.
func (k ServerKey) IsCertificate() bool {
	return strings.HasPrefix(k.PEM, "-----BEGIN CERTIFICATE-----")
}

// Is reports whether a text is the fingerprint of the key, with or without colons and in any case.
// It ignores what openssl prints before the value.
func (k ServerKey) Is(fingerprint string) bool {
	digits := strings.NewReplacer(":", "", " ", "")
	value := fingerprint[strings.LastIndexByte(fingerprint, '=')+1:]
	return k.Fingerprint != "" && strings.EqualFold(digits.Replace(k.Fingerprint), digits.Replace(value))
}

// TrustedServers is a list that is sorted by address. No method changes it.
type TrustedServers []TrustedServer

func (l TrustedServers) index(a topology.Addr) (int, bool) {
	return slices.BinarySearchFunc(l, a, func(s TrustedServer, a topology.Addr) int {
		return strings.Compare(string(s.Server), string(a))
	})
}

// Find returns the entry of an address. ok is false if there is none.
func (l TrustedServers) Find(a topology.Addr) (s TrustedServer, ok bool) {
	if i, ok := l.index(a); ok {
		return l[i], true
	}
	return s, false
}

// With returns the list with a server. An entry that exists keeps its keys, and gets the new ones.
func (l TrustedServers) With(s TrustedServer) TrustedServers {
	i, exists := l.index(s.Server)
	next := slices.Clone(l)
	if !exists {
		next = slices.Insert(next, i, TrustedServer{Server: s.Server})
	}
	for _, k := range s.Keys {
		if !slices.Contains(next[i].Keys, k) {
			next[i].Keys = append(slices.Clone(next[i].Keys), k)
		}
	}
	return next
}

// Without returns the list without some addresses; nil if none remains.
func (l TrustedServers) Without(addrs ...topology.Addr) TrustedServers {
	return xslices.Filter(l, func(s TrustedServer) bool { return !slices.Contains(addrs, s.Server) })
}
