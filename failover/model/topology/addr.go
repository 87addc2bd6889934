package topology

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/phrase"
)

// DefaultPort is the port of an address without one.
const DefaultPort = 3306

// Addr is the address of a server as `host:port`. [ParseAddr] accepts only host names and IP
// addresses that need no quoting in an SQL statement.
type Addr string

// alphanumeric are the characters with which a host name can begin and end.
const alphanumeric = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

// isHost reports whether a text is a host name or an IP address. It uses no regular expression,
// because it must check thousands of names each second.
func isHost(s string) bool {
	name := s != "" && strings.Trim(s, alphanumeric+"_.-") == ""
	return (name && strings.Contains(alphanumeric, s[:1]) && strings.Contains(alphanumeric, s[len(s)-1:])) ||
		net.ParseIP(s) != nil
}

// MaxHost limits a host name in bytes. MySQL has the same limit, and DNS a lower one.
const MaxHost = 255

// ErrLongHost means that a host name is longer than [MaxHost].
var ErrLongHost = errors.New("a host name is limited to " + strconv.Itoa(MaxHost) + " bytes")

// CheckAddrLength returns [ErrLongHost] if a host, with or without a port, is too long. The error
// quotes only its beginning.
func CheckAddrLength(s string) error {
	host, _, err := net.SplitHostPort(s)
	if err != nil {
		host = s
	}
	if len(host) > MaxHost || len(s) > MaxHost+len("[]:65535") { // a port can have leading zeros
		return fmt.Errorf("address %q is too long: %w", phrase.Clip(s, 40), ErrLongHost)
	}
	return nil
}

// ParseAddr reads `host`, `host:port` or `[ipv6]:port`. It converts the host to lower case, because
// servers and proxies may spell it differently.
func ParseAddr(s string) (Addr, error) {
	if err := CheckAddrLength(s); err != nil {
		return "", err
	}
	return parseAnyLength(s)
}

func parseAnyLength(s string) (Addr, error) {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		// 2001:db8::1:3306 is a valid IPv6 address, but the user probably means port 3306 of
		// 2001:db8::1.
		if ip, last, _ := strings.CutLast(s, ":"); isPort(last) && net.ParseIP(ip) != nil {
			return "", fmt.Errorf("address %q is ambiguous: use [%s]:%s if the last part is a port, otherwise [%s]:%d", s,
				ip, last, s, DefaultPort)
		}
		host, port = strings.Trim(s, "[]"), strconv.Itoa(DefaultPort)
		if strings.Contains(host, ":") && net.ParseIP(host) == nil {
			return "", fmt.Errorf("address %q: expected host:port", s)
		}
	}
	if !isPort(port) {
		return "", fmt.Errorf("address %q: port %q is not a number from 1 to 65535", s, port)
	}
	if !isHost(host) {
		return "", fmt.Errorf("address %q: %q is not a host name or an IP address", s, host)
	}
	return Addr(net.JoinHostPort(strings.ToLower(host), port)), nil
}

func isPort(text string) bool {
	n, err := strconv.Atoi(text)
	return err == nil && n >= 1 && n <= 65535
}

// MustParseAddr is ParseAddr for constants in the code. It panics if the address is invalid.
func MustParseAddr(s string) Addr {
	a, err := ParseAddr(s)
	if err != nil {
		panic(err)
	}
	return a
}

// Host returns the host without the brackets of an IPv6 address.
func (a Addr) Host() string {
	host, _, err := net.SplitHostPort(string(a))
	if err != nil {
		return string(a)
	}
	return host
}

// Port returns the TCP port; 0 for an empty Addr.
func (a Addr) Port() int {
	_, port, _ := net.SplitHostPort(string(a))
	n, _ := strconv.Atoi(port)
	return n
}

// UnmarshalText reads an address from JSON. An empty text is valid and means "no server". Unlike
// [ParseAddr] it accepts any length, because stored data must open, and all versions must decode a
// log entry alike. The API checks the length after it has decoded a request.
func (a *Addr) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*a = ""
		return nil
	}
	parsed, err := parseAnyLength(string(text))
	if err != nil {
		return cmp.Or(CheckAddrLength(string(text)), err) // err quotes the whole text
	}
	*a = parsed
	return nil
}

// UnmarshalYAML reads an address from a configuration file. That is input, so [MaxHost] applies.
func (a *Addr) UnmarshalYAML(decode func(any) error) error {
	var text string
	if err := decode(&text); err != nil {
		return err
	}
	if err := CheckAddrLength(text); err != nil {
		return err
	}
	return a.UnmarshalText([]byte(text))
}

// JoinAddrs formats addresses for a sentence: "a:1, b:2 and c:3", or "none".
func JoinAddrs(addrs []Addr) string { return cmp.Or(phrase.List(addrs), "none") }

// SortAddrs sorts the list in place, and removes duplicates and empty addresses.
func SortAddrs(addrs []Addr) []Addr {
	addrs = slices.DeleteFunc(addrs, func(a Addr) bool { return a == "" })
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// ShellWord returns the address as an argument of a shell command. The brackets of an IPv6 address
// need quotes.
func (a Addr) ShellWord() string {
	if strings.HasPrefix(string(a), "[") {
		return "'" + string(a) + "'"
	}
	return string(a)
}
