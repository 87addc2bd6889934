package ledger

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"

	"github.com/remora-ha/remora/api/event"
)

// Version is the newest format of commands and snapshots that this package supports.
//
// A field that is added after a release needs a higher Version, and a tag with that number, such as
// `since:"2"`. The leader commits no command that uses such a field before an operator has upgraded
// the fleet. Until then, the previous release can read everything.
const Version = 1

// ErrNewerVersion reports that the data need a newer version of Remora. The files stay unchanged,
// so that the newer version can still read them.
var ErrNewerVersion = errors.New("the data was written by a newer version of Remora")

func errNewer(what string, version int) error {
	return fmt.Errorf("%s has format version %d, but this binary supports versions up to %d; %w", what, version,
		Version, ErrNewerVersion)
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

// Format returns the oldest format version that has every field that the command uses.
func (c Command) Format() int { return formatOf(reflect.ValueOf(c)) }

func formatOf(v reflect.Value) int {
	format := 1
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			format = formatOf(v.Elem())
		}
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			format = max(format, formatOf(element))
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && !value.IsZero() {
				since, _ := strconv.Atoi(field.Tag.Get("since"))
				format = max(format, since, formatOf(value))
			}
		}
	}
	return format
}
