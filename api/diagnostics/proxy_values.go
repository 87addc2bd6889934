package diagnostics

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	// leadingNumber matches what ProxySQL reads of the value of a numeric variable.
	leadingNumber = regexp.MustCompile(`^\s*[+-]?\d+`)
	// textVariable matches the variables whose text may look like a number or a switch.
	textVariable = regexp.MustCompile(`(password|username|credentials|version|schema|filename)$`)
)

// MeansProxyValue reports whether ProxySQL turns a written value into a runtime value. Its memory
// and its disk keep what a person has written, such as 1 for true.
func MeansProxyValue(name, written, runtime string) bool {
	isUnset := written == "" || written == "(null)"
	switch {
	case written == runtime, isUnset && runtime == "":
		return true
	case textVariable.MatchString(name):
		return false
	case name == "mysql-default_session_track_gtids":
		return strings.EqualFold(written, runtime)
	case runtime == "true":
		return written == "1" || strings.EqualFold(written, runtime)
	case runtime == "false":
		return written == "0" || strings.EqualFold(written, runtime)
	}
	want, err := strconv.ParseInt(runtime, 10, 64)
	if err != nil { // an empty default of a session variable stands for the built-in one
		return isUnset && strings.HasPrefix(name, "mysql-default_")
	}
	have, _ := strconv.ParseInt(strings.TrimSpace(leadingNumber.FindString(written)), 10, 64) // 0 without digits
	if name == "mysql-server_capabilities" {
		const compression, tls = 0x20, 0x800 // mysql-have_compress and mysql-have_ssl decide about these bits
		return (have^want)&^(compression|tls) == 0
	}
	return have == want
}
