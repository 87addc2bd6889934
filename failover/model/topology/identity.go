package topology

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/xslices"
)

// Identity identifies a server, also after a restart or with another address. A MySQL server has a
// unique server_uuid. MariaDB has none, so Remora uses the server_id together with Machine and
// History.
type Identity struct {
	// ServerUUID is the server_uuid of a MySQL server.
	ServerUUID string `json:"server_uuid,omitempty"`
	// ServerID is its server_id.
	ServerID uint32 `json:"server_id,omitempty"`
	// Machine identifies the host by a network card, together with the port of the server.
	Machine string `json:"machine,omitempty"`
	// History is the newest transaction of each origin that the server had executed when the ledger
	// recorded the identity.
	History gtid.Set `json:"history,omitzero"`
}

// Identity returns the identity of the server.
func (s *State) Identity() Identity {
	return Identity{ServerUUID: s.ServerUUID, ServerID: s.ServerID, Machine: s.Machine, History: s.Executed.Last()}
}

// IsZero reports whether the identity is unknown.
func (d Identity) IsZero() bool { return d.ID() == "" }

// ID returns the ID that replicas report for this source: its server_uuid, or its server_id on
// MariaDB. It is empty if the identity is unknown.
func (d Identity) ID() string { return idOf(d.ServerUUID, d.ServerID) }

// ID returns the same as [Identity.ID].
func (s *State) ID() string { return idOf(s.ServerUUID, s.ServerID) }

func idOf(uuid string, id uint32) string {
	if uuid != "" || id == 0 {
		return uuid
	}
	return strconv.FormatUint(uint64(id), 10)
}

// SameIDs reports whether two identities differ at most in their History. Then the ledger need not
// record the new one.
func (d Identity) SameIDs(o Identity) bool {
	return d.ServerUUID == o.ServerUUID && d.ServerID == o.ServerID && d.Machine == o.Machine
}

// Matches reports whether a reading can be from this server. On MariaDB, the server_id is not
// enough, because many servers have the default 1. So the server must also have the recorded
// history, or be empty and run on the same machine.
func (d Identity) Matches(st *State) bool {
	switch {
	case d.IsZero():
		return true
	case d.ServerUUID != "" || st.ServerUUID != "":
		return d.ServerUUID == st.ServerUUID
	case d.ServerID != st.ServerID:
		return false
	case st.Executed.Empty():
		return d.Machine == st.Machine || d.Machine == "" || st.Machine == ""
	}
	return st.Executed.Contains(d.History) || d.hasMostDataIn(st)
}

// hasMostDataIn reports whether the server of a reading has at least half of the recorded
// transactions. The newest ones can be missing after a crash.
func (d Identity) hasMostDataIn(st *State) bool {
	return 2*st.Executed.Intersect(d.History).Count() >= d.History.Count()
}

// hasID reports whether replicas report this ID for the server. It allocates no memory, because it
// is called very often.
func (s *Server) hasID(id string) bool {
	key := s.key()
	if key.uuid != "" {
		return key.uuid == id
	}
	var digits [10]byte
	return string(strconv.AppendUint(digits[:0], uint64(key.id), 10)) == id
}

// serverKey is the same as [Identity.ID], but needs no memory allocation.
type serverKey struct {
	uuid string
	id   uint32
}

// key returns the zero value if the server is unknown.
func (s *Server) key() serverKey {
	uuid, id := s.Identity.ServerUUID, s.Identity.ServerID
	if s.State != nil {
		uuid, id = s.State.ServerUUID, s.State.ServerID
	}
	if uuid != "" {
		id = 0
	}
	return serverKey{uuid, id}
}

// started returns the start time of the server. It is up to one second too late, because servers
// report their uptime in whole seconds.
func (s *Server) started() time.Time { return s.ReadAt.Add(-s.State.Uptime.D()) }

// ranAtTheSameTime reports whether two readings are certainly from different servers, because both
// ran at the same time.
func ranAtTheSameTime(a, b *Server) bool {
	hasBootID := func(s *Server) bool { return s.State != nil && s.State.Boot != "" }
	if !hasBootID(a) || !hasBootID(b) || a.State.sameBoot(b.State) {
		return false
	}
	return a.ReadAt.After(b.started()) && b.ReadAt.After(a.started())
}

func (s *State) sameBoot(o *State) bool { return s.Machine == o.Machine && s.Boot == o.Boot }

// sameServer reports whether two addresses with the same ID belong to the same server. Such a
// server has two names, has restarted between the two readings, or has moved to another machine
// with its data.
func sameServer(a, b *Server) bool {
	if ranAtTheSameTime(a, b) {
		return false
	}
	if a.machine() == "" || b.machine() == "" { // the server has not reported its host
		return a.key().uuid != ""
	}
	if a.machine() == b.machine() {
		return true
	}
	if b.Fresh() {
		a, b = b, a
	}
	// The members of a group often have the same server_id.
	return a.Fresh() && !b.Fresh() && a.State.Group == "" && a.State.Executed.Contains(b.lastHistory())
}

func (s *Server) machine() string {
	if s.State == nil {
		return s.Identity.Machine
	}
	return s.State.Machine
}

func (s *Server) lastHistory() gtid.Set {
	if s.State == nil {
		return s.Identity.History
	}
	return s.State.position(s.State.Received())
}

// otherServer returns the error of a view that found another server at the address of a server.
func otherServer(known Identity, found *State) string {
	name, id, was := "server_id", strconv.FormatUint(uint64(found.ServerID), 10),
		strconv.FormatUint(uint64(known.ServerID), 10)
	if found.ServerUUID != "" || known.ServerUUID != "" {
		name, id, was = "server_uuid", cmp.Or(found.ServerUUID, "none"), cmp.Or(known.ServerUUID, "none")
	}
	if id == was {
		return fmt.Sprintf("the responding server has the expected %s %s, but its GTID history does not match", name, id)
	}
	return fmt.Sprintf("the responding server has %s %s, but Remora expected %s", name, id, was)
}

// ServerLike returns the server from which a reading is, whatever its address; empty if it is
// from another server.
func (s *Snapshot) ServerLike(st *State) Addr {
	like, _ := xslices.Find(s.Servers, func(server Server) bool {
		return server.State != nil && server.State.SameServer(st) && server.State.Machine == st.Machine
	})
	return like.Addr
}
