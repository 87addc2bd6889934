package ledger

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/api/event"
)

// Version is the newest format of commands and snapshots that this package supports.
//
// A field that is added after a release belongs to a [Feature] of a higher Version. The
// leader commits nothing of it before an operator has upgraded the fleet. Until then, the previous
// release can read everything, and [State.Apply] must give the same results as there.
const Version = 3

// Format1Program names the last release that supports only format 1.
const Format1Program = "c39fbaf1"

// ErrNewerVersion reports that the data need a newer version of Remora. The files stay unchanged,
// so that the newer version can still read them.
var ErrNewerVersion = errors.New("the data was written by a newer version of Remora")

func errNewer(what string, version int) error {
	return fmt.Errorf("%s has format version %d, but this binary supports versions up to %d; %w", what, version,
		Version, ErrNewerVersion)
}

// CheckPeer returns an error for a node that supports only format 1. Its data and its fleet's
// format stay usable, but its program cannot run beside this one.
func CheckPeer(node string, format int) error {
	if format != 1 {
		return nil
	}
	return fmt.Errorf("%.100s runs Remora %s or older, which cannot run in one fleet with this version; "+
		"upgrade Remora on that node, see docs/start/upgrade.md", node, Format1Program)
}

// Upgrade raises the format version of the fleet. Older binaries cannot read the ledger afterwards.
type Upgrade struct {
	Version int `json:"version"`
}

func (u *Upgrade) apply(s *State, e entry) Result {
	if u.Version <= s.Version {
		return refuse(RuleDone, "the fleet already has format version %d", s.Version)
	}
	s.note(e, event.Event{Kind: event.FleetUpgraded,
		Message: fmt.Sprintf("Upgraded the fleet's format version from %d to %d.", s.Version, u.Version)})
	s.Version = u.Version
	return Result{}
}

// CommandID returns the ID for a new command. It begins with the format of this release, so that a
// reader knows which release has written a log entry. random must not contain a hyphen.
func CommandID(random string) string { return strconv.Itoa(Version) + "-" + random }

// IsMarked reports whether [CommandID] has made an ID. Format 1 and the legacy format did not.
func IsMarked(id string) bool {
	prefix, _, hasPrefix := strings.Cut(id, "-")
	format, err := strconv.Atoi(prefix)
	return hasPrefix && err == nil && format > 1
}

// decodeStrictly decodes one JSON value. An unknown field is an error, because a node that ignores
// it would get another state than the other nodes.
func decodeStrictly(data []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	return d.Decode(into)
}
