package lab

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// Version names a release series of a database server, such as "mysql-8.4".
type Version string

// Versions are the series that tests know. MariaDB is the one that is installed.
var Versions = []Version{"mariadb", "mysql-8.0", "mysql-8.4", "mysql-9"}

// Flavor returns the database product of the series.
func (v Version) Flavor() Flavor {
	flavor, _, _ := strings.Cut(string(v), "-")
	return Flavor(flavor)
}

// Program returns the path of a server of the series. For MySQL it asks scripts/mysql, which
// installs nothing for that. The series "mysql" is the default MySQL of the labs.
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
	out, err := exec.Command(filepath.Join(root, "scripts", "mysql"), "--installed", series).Output()
	if err != nil {
		return "", fmt.Errorf("MySQL %s is not installed: run scripts/mysql %[1]s", series)
	}
	return strings.TrimSpace(string(out)), nil
}
