package standin

import (
	"encoding/json"
	"slices"
)

// connDetails is the part of a connection's extended_info that Remora reads.
type connDetails struct {
	Address string          `json:"address"`
	Token   int             `json:"auto_increment_delay_token"`
	Status  map[string]bool `json:"status"`
	MySQL   map[string]any  `json:"mysql"`
}

var pinNames = map[pin]string{
	pinUserVariable: "user_variable", pinPrepared: "prepared_statement", pinTables: "lock_tables",
	pinTemporaryTable: "temporary_table", pinLock: "get_lock", pinRule: "no_multiplex", pinFoundRows: "found_rows",
}

func (b *backend) noteDetails() {
	if b.conn == nil {
		return
	}
	d := &connDetails{Address: b.conn.LocalAddr().String(), Token: b.token, Status: map[string]bool{}, MySQL: map[string]any{
		"host": b.server.host, "port": b.server.port, "thread_id": b.conn.ThreadID, "server_status": b.status,
	}}
	for p, name := range pinNames {
		d.Status[name] = b.pinned&p != 0
	}
	b.details.Store(d)
}

// extendedInfo describes all connections of the session. The caller holds its mutex.
func (s *session) extendedInfo() string {
	all := slices.Clone(s.attached)
	if s.inflight != nil && !slices.Contains(all, s.inflight) {
		all = append(all, s.inflight)
	}
	backends := []map[string]any{}
	for _, b := range all {
		backends = append(backends, map[string]any{"hostgroup_id": b.server.hostgroup, "conn": b.details.Load()})
	}
	text, err := json.Marshal(map[string]any{"backends": backends})
	if err != nil {
		panic(err)
	}
	return string(text)
}
