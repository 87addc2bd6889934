package session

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

// Identify notes the server of a new session.
func (s *Session) Identify(serverID string) {
	s.ServerID = serverID
	if serverID != "" {
		lastLogins.Store(s.Addr, answeredLogin{serverID, s.Opened})
	}
}

// IsCurrent reports whether a kept session is still connected to the server at its address, as far
// as this process knows. s may be nil.
func (s *Session) IsCurrent() bool {
	if s == nil || s.Broken() || s.HasMoved() {
		return false
	}
	stored, _ := lastLogins.Load(s.Addr)
	last, _ := stored.(answeredLogin)
	return last.serverID == s.ServerID || !last.at.After(s.Opened)
}
