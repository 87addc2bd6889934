package topology

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// Coordinates are a position in the binary log of a server: a file and an offset in bytes. The zero
// value means that the position is unknown.
type Coordinates struct {
	// File is the name of the binary log file.
	File string `json:"file"`
	// Pos is the offset in bytes.
	Pos uint64 `json:"pos"`
}

// IsZero reports whether the position is unknown.
func (c Coordinates) IsZero() bool { return c.File == "" }

// String formats the position for a sentence: "binlog.000003:4711".
func (c Coordinates) String() string {
	if c.IsZero() {
		return "an unknown position"
	}
	return fmt.Sprintf("%s:%d", c.File, c.Pos)
}

// Compare orders two positions in one log. Files are ordered by the number at the end of their
// names. If the names differ otherwise, or have no number, the result is [gtid.Divergent].
func (c Coordinates) Compare(o Coordinates) gtid.Order {
	name, number, ok := c.file()
	otherName, otherNumber, otherOK := o.file()
	if !ok || !otherOK || name != otherName {
		return gtid.Divergent
	}
	order := cmp.Or(cmp.Compare(number, otherNumber), cmp.Compare(c.Pos, o.Pos))
	return gtid.OrderOf(order >= 0, order <= 0)
}

// file splits "binlog.000003" into its name and number.
func (c Coordinates) file() (name string, number uint64, ok bool) {
	name, digits, hasDot := strings.CutLast(c.File, ".")
	if !hasDot {
		return "", 0, false
	}
	number, err := strconv.ParseUint(digits, 10, 64)
	return name, number, err == nil
}

// ReceivedPosition returns the position in the source's binary log up to which a replica without
// GTID positioning has received it. The last transaction may be incomplete.
func (s *Source) ReceivedPosition() Coordinates {
	if s.ReadTo.Compare(s.AppliedTo) == gtid.Ahead || s.AppliedTo.IsZero() {
		return s.ReadTo
	}
	return s.AppliedTo
}
