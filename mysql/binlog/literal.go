package binlog

import (
	"encoding/hex"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/remora-ha/remora/mysql/sqltext"
)

// literal writes a value of a row as SQL, for a session with utf8mb4 and UTC. exact says that a
// comparison with the literal finds the value. ok is false if the value cannot be written.
func literal(v any, col column) (text string, exact, ok bool) {
	switch v := v.(type) {
	case nil:
		return "NULL", true, true
	case int8, int16, int32, int64, int:
		text = integerLiteral(v, col)
		_, overflow := strconv.ParseInt(text, 10, 64)
		return text, overflow == nil || col.kind != "set", true // a SET is compared as a signed number
	case uint8, uint16, uint32, uint64:
		return fmt.Sprint(v), true, true
	case float32:
		return floatLiteral(float64(v)) // as it compares
	case float64:
		return floatLiteral(v)
	case string:
		return textLiteral(v, col)
	case []byte:
		return textLiteral(string(v), col)
	default:
		return fmt.Sprintf("/* %T */ NULL", v), false, false
	}
}

func floatLiteral(v float64) (text string, exact, ok bool) {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return "NULL", false, false // no server has them
	}
	return strconv.FormatFloat(v, 'e', -1, 64), true, true
}

// integerLiteral restores the values of unsigned columns, which the binary log does not
// distinguish.
func integerLiteral(v any, col column) string {
	var n int64
	bits := 64
	switch v := v.(type) {
	case int8:
		n, bits = int64(v), 8
	case int16:
		n, bits = int64(v), 16
	case int32:
		n, bits = int64(v), 32
		if col.kind == "mediumint" {
			bits = 24
		}
	case int64:
		n = v
	case int:
		n = int64(v)
	}
	if n < 0 && (col.unsigned || col.kind == "bit" || col.kind == "set") {
		return strconv.FormatUint(uint64(n)&(1<<(bits-1)|(1<<(bits-1)-1)), 10)
	}
	return strconv.FormatInt(n, 10)
}

var (
	decimal = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?$`)
	// charset matches the names of character sets.
	charset = regexp.MustCompile(`^[a-z0-9_]+$`)
)

// binaryMost is the size of the longest BINARY column in bytes.
const binaryMost = 255

// textLiteral writes bytes by the current type of the column, which may differ from the type in the
// binary log.
func textLiteral(s string, col column) (text string, exact, ok bool) {
	switch col.kind {
	case "decimal":
		if decimal.MatchString(s) {
			return s, true, true
		}
	case "timestamp":
		if fraction, isZero := strings.CutPrefix(s, "0000-00-00 00:00:00."); isZero && strings.Trim(fraction, "0") != "" {
			s = "1970-01-01 00:00:00." + fraction // the first second is not the zero value
		}
		return sqltext.Quote(s), true, true
	case "date", "datetime", "time", "year":
		return sqltext.Quote(s), true, true
	case "json": // MySQL's; MariaDB's is a longtext
		return sqltext.Quote(s), false, true
	case "binary":
		if pad := min(col.octets, binaryMost) - len(s); pad > 0 { // the binary log omits zeros at the end
			s += strings.Repeat("\x00", pad)
		}
		return "X'" + hex.EncodeToString([]byte(s)) + "'", true, true
	case "uuid", "inet6", "inet4":
		return fixedLiteral(s, col.kind)
	case "vector": // MySQL cannot compare it
		return "X'" + hex.EncodeToString([]byte(s)) + "'", false, true
	case "varbinary", "tinyblob", "blob", "mediumblob", "longblob",
		"geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon", "geometrycollection",
		"geomcollection":
		return "X'" + hex.EncodeToString([]byte(s)) + "'", true, true
	case "char", "varchar", "tinytext", "text", "mediumtext", "longtext":
		switch col.charset {
		case "utf8", "utf8mb3", "utf8mb4", "ascii":
			if printable(s) {
				return sqltext.Quote(s), true, true
			}
		}
		if charset.MatchString(col.charset) {
			return "_" + col.charset + " X'" + hex.EncodeToString([]byte(s)) + "'", true, true
		}
	}
	// An unknown type, or an unknown table.
	if printable(s) {
		return sqltext.Quote(s), false, false
	}
	return "X'" + hex.EncodeToString([]byte(s)) + "'", false, false
}

// fixedLiteral writes a value of MariaDB's own types. The binary log omits zeros at its end.
func fixedLiteral(s, kind string) (text string, exact, ok bool) {
	var b [16]byte
	copy(b[:], s)
	switch kind {
	case "uuid":
		text = dashed(b[:])
	case "inet6":
		text = netip.AddrFrom16(b).String()
	default:
		text = netip.AddrFrom4([4]byte(b[:4])).String()
	}
	return sqltext.Quote(text), true, len(s) <= len(b)
}

// printable reports whether a text has only valid, visible characters and line breaks.
func printable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsPrint(r) && r != '\n' && r != '\r' && r != '\t'
	})
}
