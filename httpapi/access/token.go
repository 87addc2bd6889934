package access

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// Role defines what a caller may do. Each role includes the previous ones.
type Role string

// The roles. Tokens can have all except Sidecar.
const (
	Read    Role = "read"    // read everything except secrets
	Operate Role = "operate" // also change clusters
	Admin   Role = "admin"   // also change access rights and the list of nodes
	Sidecar Role = "sidecar" // also act as a member of the fleet
	// Agent only lets a proxy register and get its routes. Only Sidecar includes it.
	Agent Role = "agent"
	// Site only lets the fleet of another site exchange reports. Only Sidecar includes it.
	Site Role = "site"
	// Drain only lets the hooks of a database pod drain and undrain servers, and follow that. It is
	// valid for the routes that say so, and includes no other role.
	Drain Role = "drain"
	// Pair only lets an invitation pair one cluster with a standby site. Admin includes it.
	Pair Role = "pair"
)

var roles = []Role{Read, Operate, Admin, Sidecar}

// Includes reports whether this role permits what the other one does.
func (r Role) Includes(other Role) bool {
	if other == Agent || other == Site {
		return r == other || r == Sidecar
	}
	if other == Pair {
		return r == Pair || r.Includes(Admin)
	}
	have := slices.Index(roles, r)
	return have >= 0 && have >= slices.Index(roles, other)
}

// ParseTokenRole parses the role of a token. It returns an error for [Sidecar].
func ParseTokenRole(text string) (Role, error) {
	switch r := Role(text); r {
	case Read, Operate, Admin, Agent, Site, Drain, Pair:
		return r, nil
	}
	return "", fmt.Errorf("invalid role %.40q: expected %s, %s, %s, %s, %s or %s", text, Read, Operate, Admin, Agent,
		Site, Drain)
}

// tokenPrefix makes tokens recognisable for people and secret scanners.
const tokenPrefix = "remora_"

// NewToken returns a random token. It has 200 random bits, so a plain hash of it is safe to store.
func NewToken() string {
	random := make([]byte, 25)
	_, _ = rand.Read(random) // never fails
	return tokenPrefix + strings.ToLower(base32.StdEncoding.EncodeToString(random))
}

// HashToken returns the hash of a token, which is stored instead of the token.
func HashToken(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// SameHash compares two hashes in constant time.
func SameHash(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }
