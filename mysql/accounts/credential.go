package accounts

import (
	"regexp"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/auth"
)

const (
	nativePlugin = "mysql_native_password"
	saltedPlugin = "caching_sha2_password"
)

var (
	nativeHash = regexp.MustCompile(`^\*[0-9A-Fa-f]{40}$`)
	// The salt can contain any character. A hash with very many rounds would take seconds.
	saltedHash = regexp.MustCompile(`(?s)^\$A\$0[0-9A-F]{2}\$.{63}$`)
)

// Credential is what a server stores about the password of one account.
type Credential struct{ Plugin, Hash string }

// Refuses reports whether the account certainly does not accept a password. Like ProxySQL, it also
// takes a hash in the place of the password.
func (c Credential) Refuses(password string) bool {
	isHashed := nativeHash.MatchString(password) || saltedHash.MatchString(password)
	switch {
	case c.Plugin != nativePlugin && c.Plugin != saltedPlugin:
		return false
	case c.Hash == "":
		return password != ""
	case nativeHash.MatchString(c.Hash) && nativeHash.MatchString(password):
		return !strings.EqualFold(c.Hash, password)
	case isHashed: // another salt or method gives another hash of the same password
		return false
	case nativeHash.MatchString(c.Hash):
		return !strings.EqualFold(c.Hash, auth.EncodePassword(password))
	case saltedHash.MatchString(c.Hash):
		fits, err := auth.CheckHashingPassword([]byte(c.Hash), password, saltedPlugin)
		return err == nil && !fits
	}
	return false
}
