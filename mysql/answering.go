package mysql

import (
	"sync"
	"time"
)

// A connection stays with its server when a name, a floating address or a load balancer begins to
// lead to another one. Clients then reach the other server, so Remora must read and change that.

// lastLogins has the last [answeredLogin] of this process at each address. Each sidecar logs in
// regularly to test its accounts.
var lastLogins sync.Map

// answeredLogin records which server has answered a new connection.
type answeredLogin struct {
	serverID string
	at       time.Time
}

// identify notes the server of a new session.
func (s *session) identify(serverID string) {
	s.serverID = serverID
	if serverID != "" {
		lastLogins.Store(s.addr, answeredLogin{serverID, s.opened})
	}
}

// isCurrent reports whether a kept session is still connected to the server at its address, as far
// as this process knows. s may be nil.
func (s *session) isCurrent() bool {
	if s == nil || s.Broken() || s.HasMoved() {
		return false
	}
	stored, _ := lastLogins.Load(s.addr)
	last, _ := stored.(answeredLogin)
	return last.serverID == s.serverID || !last.at.After(s.opened)
}
