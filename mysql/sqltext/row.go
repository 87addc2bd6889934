package sqltext

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// ErrMalformed is returned for an answer that does not follow the protocol.
var ErrMalformed = errors.New("invalid data from the server")

// Result is one result set.
type Result []Row

// Row maps the names of columns to values. A NULL is absent.
type Row map[string]string

// Get returns the value of the first of the names that the row has: servers renamed columns.
func (r Row) Get(names ...string) string {
	for _, name := range names {
		if v, ok := r[name]; ok {
			return v
		}
	}
	return ""
}

// Integer returns 0 if the value is absent or not a number.
func (r Row) Integer(names ...string) int {
	n, _ := strconv.ParseInt(r.Get(names...), 10, 64)
	return int(n)
}

// Seconds reads a number of seconds, which may have a fraction; ok is false for NULL.
func (r Row) Seconds(names ...string) (d topology.Duration, ok bool) {
	f, err := strconv.ParseFloat(r.Get(names...), 64)
	if err != nil || !(f >= 0 && f < math.MaxInt64/float64(time.Second)) { // NaN is no number of seconds either
		return 0, false
	}
	return topology.Duration(f * float64(time.Second)), true
}

// On reports whether a variable is on.
func (r Row) On(names ...string) bool { return IsOn(r.Get(names...)) }

// IsOn reports whether the value of a variable means on.
func IsOn(v string) bool {
	switch strings.ToUpper(v) {
	case "1", "ON", "YES", "TRUE":
		return true
	}
	return false
}

// Addr reads a host and a port. It returns an empty address if they are not valid: other servers
// and operators set them.
func (r Row) Addr(host, port string) topology.Addr {
	const longest = 255 // characters of a host name
	if r[host] == "" || len(r[host]) > longest {
		return ""
	}
	p := r[port]
	if p == "" || p == "0" {
		p = strconv.Itoa(topology.DefaultPort)
	}
	h := r[host]
	if strings.Contains(h, ":") {
		h = "[" + h + "]"
	}
	a, err := topology.ParseAddr(h + ":" + p)
	if err != nil {
		return ""
	}
	return a
}

// Coordinates reads a position in a binary log; zero if the file or the position is missing.
func (r Row) Coordinates(file, pos string) topology.Coordinates {
	n, err := strconv.ParseUint(r[pos], 10, 64)
	if err != nil || r[file] == "" || n == 0 {
		return topology.Coordinates{}
	}
	return topology.Coordinates{File: r[file], Pos: n}
}

// Pairs converts a result of names and values, such as that of SHOW STATUS, into one row with the
// names in lower case.
func (res Result) Pairs() Row {
	r := make(Row, len(res))
	for _, line := range res {
		r[strings.ToLower(line.Get("Variable_name"))] = line.Get("Value")
	}
	return r
}

// First returns the first row of a result, or an empty row.
func (res Result) First() Row {
	if len(res) == 0 {
		return Row{}
	}
	return res[0]
}

var quoting = strings.NewReplacer(`\`, `\\`, `'`, `''`, "\x00", `\0`, "\n", `\n`, "\r", `\r`, "\x1a", `\Z`)

// Quote writes a string literal on one line. The sql_mode must not include NO_BACKSLASH_ESCAPES.
func Quote(s string) string {
	return "'" + quoting.Replace(s) + "'"
}

// QuoteName writes an identifier.
func QuoteName(s string) string { return "`" + strings.ReplaceAll(s, "`", "``") + "`" }
