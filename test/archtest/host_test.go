package archtest_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheForcedCommandAcceptsOnlyItsVerbs(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "commands"), 0o700),
		os.Symlink("/bin/pwd", filepath.Join(dir, "commands", "patch"))); err != nil {
		t.Fatal(err)
	}
	for request, want := range map[string]string{
		"run patch":                    "/\n",
		"run other":                    "has no program",
		"":                             "unknown request",
		"bash -c id":                   "unknown request",
		"sql SELECT 1":                 "unknown request",
		"run patch now":                "invalid arguments",
		"run patch;id":                 "invalid arguments",
		"run patch\nid":                "invalid arguments",
		"run ../commands/patch":        "invalid arguments",
		"donor-send --plugin-dir=/tmp": "invalid arguments",
		"target-receive 1 2 a[$(id)]":  "invalid arguments",
		"target-receive 1 2 3 id id":   "invalid arguments",
		"target-history 0-1-2'":        "invalid arguments",
		"donor-send":                   "ALLOW_COPY",
	} {
		cmd := exec.CommandContext(t.Context(), "../../packaging/tools/remora-host", request)
		cmd.Env = append(os.Environ(), "REMORA_HOST_DIR="+dir)
		out, err := cmd.CombinedOutput()
		if !strings.Contains(string(out), want) || (err == nil) != (request == "run patch") {
			t.Errorf("%q: %v, %q; want %q", request, err, out, want)
		}
	}
}

// copyTools stand in for MariaDB's programs. The backup records $RECORDED, and the table
// gtid_slave_pos of the copy has $APPLIED.
var copyTools = map[string]string{
	"mariadb-backup": "true",
	"mbstream":       `printf 'binlog.000001\t4\t%s\n' "$RECORDED" >"$3/xtrabackup_binlog_info"`,
	"mariadb": `case $4 in
		*@@report_port*) echo 3306 ;;
		*@@read_only* | *@@server_id*) echo 1 ;;
		*@@datadir*) echo "$REMORA_HOST_DIR/data/" ;;
		*@@gtid_slave_pos*) echo "$APPLIED" ;;
	esac`,
}

func TestACopyReplicatesFromItsLastTransaction(t *testing.T) {
	for name, c := range map[string]struct{ recorded, applied, want string }{
		"the record trails the commits of a replica": {"0-1-98,5-7-3", "0-1-102,5-7-3", "0-1-102,5-7-3"},
		"the first transaction of a domain":          {"0-1-9", "0-1-9,10-2-1", "0-1-9,10-2-1"},
		"the donor was promoted":                     {"0-2-20", "0-1-9", "0-2-20"},
		"the donor has never replicated":             {"0-1-9", "", "0-1-9"},
	} {
		dir := t.TempDir()
		config := fmt.Sprintf("ALLOW_COPY=yes DATA_OWNER=root STOP=true START=true RECORDED=%s APPLIED=%s\n"+
			"export RECORDED APPLIED", c.recorded, c.applied)
		err := errors.Join(os.MkdirAll(filepath.Join(dir, "data", "mysql"), 0o700),
			os.WriteFile(filepath.Join(dir, "data", "ibdata1"), nil, 0o600),
			os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600))
		for tool, script := range copyTools {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, tool), []byte("#!/bin/bash\n"+script), 0o700))
		}
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "../../packaging/tools/remora-host", "target-receive 3306 2 1")
		cmd.Env = append(os.Environ(), "REMORA_HOST_DIR="+dir, "PATH="+dir+":"+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.Contains(string(out), "copied up to "+c.want+"\n") {
			t.Errorf("%s: %v, %q; want the position %s", name, err, out, c.want)
		}
	}
}
