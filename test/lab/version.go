package lab

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// Version names a release series of a database server, such as "mysql-8.4".
type Version string

// Versions are the series that tests know. "mariadb" is the one that is installed.
var Versions = []Version{"mariadb", "mariadb-11.8", "mysql-8.0", "mysql-8.4", "mysql-9"}

// Flavor returns the database product of the series.
func (v Version) Flavor() Flavor {
	flavor, _, _ := strings.Cut(string(v), "-")
	return Flavor(flavor)
}

// Program returns the path of a server of the series. It asks scripts/mysql or scripts/mariadb,
// which install nothing for that. The series "mysql" is the default MySQL of the labs.
func (v Version) Program() (string, error) {
	_, series, found := strings.Cut(string(v), "-")
	if !found {
		engine, err := engineOf(v.Flavor())
		if err != nil {
			return "", err
		}
		return engine.program()
	}
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	out, err := exec.Command(filepath.Join(root, "scripts", string(v.Flavor())), "--installed", series).Output()
	if err != nil {
		return "", fmt.Errorf("%s is not installed: run scripts/%s %s", v, string(v.Flavor()), series)
	}
	return strings.TrimSpace(string(out)), nil
}
