package setup

import (
	"path/filepath"
	"strings"

	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/sidecar/config"
)

// accountsText returns the content of the AccountsFile, which has no password in clear text.
func accountsText(a accounts.New) string {
	return "-- This file has no passwords in clear text. On MariaDB it can have their hashes.\n" +
		"-- `remora init accounts` prints the complete statements. Run them on the primary, never on a replica.\n" +
		strings.Join(a.Template(), ";\n") + ";\n"
}

// filledHeader replaces the first comments of the file, which are not true with the passwords.
const filledHeader = "-- These statements contain passwords or their hashes. Keep no copy of them.\n" +
	"-- Run them on the primary, never on a replica.\n"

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
	for strings.HasPrefix(text, "--") {
		_, text, _ = strings.Cut(text, "\n")
	}
	return filledHeader + accounts.Fill(text, own, replication), err
}
