package session

import (
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// The sidecars send each other the states of all servers in one message. So a server whose state is
// too large counts as unreadable, and does not disturb the others. Sizes are bytes of JSON.
const (
	usualSize  = 8 << 10
	stateLimit = 512 << 10
	// clusterLimit is how much all states of a cluster may exceed usualSize together. One server can
	// register many addresses.
	clusterLimit = 2 << 20
	// OversizedFor is how long such a server is not read again, and sizeKept how long a size counts.
	OversizedFor, sizeKept = 5 * time.Second, time.Minute
)

// ErrOversized is returned for a state that exceeds these limits.
var ErrOversized = fmt.Errorf("%w: the replication status is too large; the limits are %d KiB for a server and %d KiB "+
	"for a cluster", sqltext.ErrMalformed, stateLimit>>10, clusterLimit>>10)

// measure notes the size of a state, and returns an error if it exceeds stateLimit. It encodes the
// state only if the results from which it comes are unusually large.
func (s *Session) measure(r *dialect.Reading, results map[string]sqltext.Result) error {
	s.StateSize = 0
	for _, result := range results {
		for _, row := range result {
			for name, value := range row {
				s.StateSize += len(name) + encodedSize(value)
			}
		}
	}
	if s.StateSize <= usualSize {
		return nil
	}
	raw, err := json.Marshal(r.State)
	s.StateSize = len(raw)
	if err != nil || len(raw) > stateLimit {
		return ErrOversized
	}
	return nil
}

// encodedSize is an upper bound for a text in JSON.
func encodedSize(text string) (size int) {
	for _, b := range []byte(text) {
		size++
		isHTML := b == '<' || b == '>' || b == '&'
		needsBackslash := b == '"' || b == '\\'
		if b < ' ' || b > '~' || isHTML || needsBackslash {
			size += len(`u0000`)
		}
	}
	return size
}

// Budget limits the size of the states of one cluster. The zero value is ready, and nil has no
// limit. It is safe for concurrent use.
type Budget struct {
	mu    sync.Mutex
	large map[topology.Addr]excess
}

type excess struct {
	bytes int
	at    time.Time
}

// Take records the size of the state of a server; false if the cluster has no room for it.
func (b *Budget) Take(a topology.Addr, size int, now time.Time) bool {
	if b == nil || size <= usualSize {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	total := size - usualSize
	for other, x := range b.large {
		if other == a || now.Sub(x.at) > sizeKept {
			delete(b.large, other)
		} else {
			total += x.bytes
		}
	}
	if total > clusterLimit {
		return false
	}
	if b.large == nil {
		b.large = map[topology.Addr]excess{}
	}
	b.large[a] = excess{size - usualSize, now}
	return true
}
