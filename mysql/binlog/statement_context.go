package binlog

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"
)

// parserModes are the bits of sql_mode that change how a statement is parsed: with another mode a
// string may end elsewhere, and the text after it becomes a statement.
var parserModes = []struct {
	bit  uint64
	name string
}{
	{1 << 0, "REAL_AS_FLOAT"}, {1 << 1, "PIPES_AS_CONCAT"}, {1 << 2, "ANSI_QUOTES"}, {1 << 3, "IGNORE_SPACE"},
	{1 << 20, "NO_BACKSLASH_ESCAPES"},
}

// The status variables of a statement that may come first: a code and a value of this size.
const (
	varFlags         = 0 // 4 bytes
	varMode          = 1 // 8 bytes: sql_mode
	varAutoIncrement = 3 // 4 bytes
	varCharset       = 4 // 6 bytes: the collation of the client and two more
	varCatalog       = 6 // its length, and as many bytes
)

// statementContext returns the modes with which a statement was parsed, as SET sql_mode accepts
// them, and the collation of its text, 0 if that is not logged.
func statementContext(vars []byte) (modes string, collation int) {
	sizes := map[byte]int{varFlags: 4, varMode: 8, varAutoIncrement: 4, varCharset: 6}
	for len(vars) > 1 {
		code, size := vars[0], sizes[vars[0]]
		if code == varCatalog {
			size = 1 + int(vars[1])
		}
		vars = vars[1:]
		if size == 0 || size > len(vars) {
			break
		}
		switch code {
		case varMode:
			var names []string
			for _, mode := range parserModes {
				if binary.LittleEndian.Uint64(vars)&mode.bit != 0 {
					names = append(names, mode.name)
				}
			}
			modes = strings.Join(names, ",")
		case varCharset:
			return modes, int(binary.LittleEndian.Uint16(vars))
		}
		vars = vars[size:]
	}
	return modes, collation
}

// isUTF8 reports whether a statement has the same meaning in a UTF-8 session. Collations with other
// padding have the number of the usual one plus 1024; MariaDB's collations of Unicode 14 for UTF-8
// start at 2048.
func isUTF8(text string, collation int) bool {
	if isASCII(text) {
		return true
	}
	n := collation
	if n < 2048 {
		n %= 1024
	}
	inRange := func(first, last int) bool { return n >= first && n <= last }
	isGeneral := slices.Contains([]int{0, 33, 45, 46, 76, 83}, n)
	isUnicode := inRange(192, 247) || inRange(255, 323) || inRange(2048, 2559)
	return (isGeneral || isUnicode) && utf8.ValidString(text)
}

func isASCII(text string) bool { return !strings.ContainsFunc(text, isBeyondASCII) }

func isBeyondASCII(r rune) bool { return r >= utf8.RuneSelf }
