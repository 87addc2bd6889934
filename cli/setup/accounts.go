package setup

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/sidecar/config"
)

// accountsText returns the content of the AccountsFile, which has no password.
func accountsText(a accounts.New) string {
	return fmt.Sprintf("-- This file has no passwords. `remora init accounts` prints it with them.\n"+
		"-- Run that on the primary. Never run it on a replica.\n%s;\n", strings.Join(a.Template(), ";\n"))
}

// AccountStatements returns the SQL that creates Remora's accounts, with the passwords of a
// directory.
func AccountStatements(dir string) (string, error) {
	text, err := textfile.Read(filepath.Join(dir, AccountsFile), config.MaxFileSize)
	if err != nil {
		return "", err
	}
	own, err := config.Secret{File: filepath.Join(dir, "mysql")}.Read()
	if err != nil {
		return "", err
	}
	replication, err := config.Secret{File: filepath.Join(dir, "replication")}.Read()
	return accounts.Fill(text, own, replication), err
}
