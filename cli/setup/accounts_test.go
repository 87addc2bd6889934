package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheStatementsWithPasswordsSaySo(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"mysql": "own-secret", "replication": "other-secret",
		AccountsFile: "-- This file has no passwords.\n-- Run it.\nCREATE USER r IDENTIFIED BY <mysql.password>;\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	text, err := AccountStatements(dir)
	if err != nil || strings.Contains(text, "no passwords") ||
		!strings.HasSuffix(text, "\nCREATE USER r IDENTIFIED BY 'own-secret';\n") {
		t.Errorf("%v:\n%s", err, text)
	}
}
