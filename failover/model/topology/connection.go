package topology

import (
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/internal/xslices"
)

// MaxAttached limits the connections that a paused proxy reports.
const MaxAttached = 500

// Connection identifies a connection of a proxy in the process list of a server. Without an ID and
// a port, it stands for all connections of the account.
type Connection struct {
	// User is the account of the connection.
	User string `json:"user"`
	// Host is the IP address on the side of the proxy.
	Host string `json:"host"`
	// Port is the TCP port on the side of the proxy.
	Port int `json:"port"`
	// ID is the ID in the server's process list. It is omitted if the proxy does not show it.
	ID uint64 `json:"id,omitempty"`
}

// Is compares a connection with the columns Id, User and Host of a process list, such as 7, "app"
// and "10.0.0.7:40312". If the server shows a name instead of the address, the host is not
// compared.
func (c Connection) Is(id uint64, user, from string) bool {
	switch {
	case user != c.User:
		return false
	case c.ID != 0:
		return id == c.ID
	case c.Port == 0:
		return true
	}
	host, hasPort := strings.CutSuffix(from, ":"+strconv.Itoa(c.Port))
	isAddress := strings.Contains(host, ":") || strings.Trim(host, "0123456789.") == ""
	return hasPort && (host == c.Host || !isAddress)
}

// ConnectionsOf stands for all connections of some accounts.
func ConnectionsOf(users []string) []Connection {
	users = slices.Compact(slices.Sorted(slices.Values(users)))
	return xslices.Map(users, func(user string) Connection { return Connection{User: user} })
}

// LimitConnections returns a copy of a list. If it is too long, the accounts take its place.
func LimitConnections(list []Connection, limit int) []Connection {
	if len(list) > limit {
		list = ConnectionsOf(xslices.Map(list, func(c Connection) string { return c.User }))
	}
	return slices.Clone(list[:min(len(list), limit)])
}
