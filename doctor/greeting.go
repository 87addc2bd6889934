package doctor

import (
	"regexp"
	"strings"
)

// oldMariaDB precedes the version that MariaDB 10 tells its clients. Without it MySQL's Connector/J
// reads a variable that only MySQL 8 has, and cannot connect.
const oldMariaDB = "5.5.5-"

// HandshakeVersion returns what a server tells its clients as its version, from the result of
// VERSION().
func HandshakeVersion(version string) string {
	if strings.Contains(version, "MariaDB") && strings.HasPrefix(version, "10.") {
		return oldMariaDB + version
	}
	return version
}

// plainVersion matches the part of a server's text that can stand in a statement without quoting.
var plainVersion = regexp.MustCompile(`^[A-Za-z0-9.+~_-]{0,80}`)

func (s *Server) greeting() string {
	version := plainVersion.FindString(s.is.Version)
	if s.mariadb() && !strings.Contains(version, "MariaDB") {
		version += "-MariaDB"
	}
	return HandshakeVersion(version)
}

// sameGreeting reports whether two greetings have the same meaning for drivers: only the patch
// level may differ.
func sameGreeting(a, b string) bool {
	a, aOld := strings.CutPrefix(a, oldMariaDB)
	b, bOld := strings.CutPrefix(b, oldMariaDB)
	return aOld == bOld && series(a) == series(b) && strings.Contains(a, "MariaDB") == strings.Contains(b, "MariaDB")
}
