// Command manuals writes the man pages and the shell completions for a release:
//
//	manuals DIRECTORY VERSION YYYY-MM-DD
package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/remora-ha/remora/cli"
)

func main() {
	err := errors.New("usage: manuals DIRECTORY VERSION YYYY-MM-DD")
	if len(os.Args) == 4 {
		err = run(os.Args[1], os.Args[2], os.Args[3])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "manuals:", err)
		os.Exit(1)
	}
}

func run(dir, version, day string) error {
	date, err := time.Parse(time.DateOnly, day)
	if err := errors.Join(err, os.MkdirAll(filepath.Join(dir, "man1"), 0o755)); err != nil {
		return err
	}
	root := cli.Commands()
	root.DisableAutoGenTag = true
	return errors.Join(
		root.GenBashCompletionFileV2(filepath.Join(dir, "remora.bash"), true),
		root.GenZshCompletionFile(filepath.Join(dir, "remora.zsh")),
		root.GenFishCompletionFile(filepath.Join(dir, "remora.fish"), true),
		writePages(root, filepath.Join(dir, "man1"), doc.GenManHeader{Date: &date, Source: "Remora " + version,
			Manual: "Remora"}))
}

func writePages(c *cobra.Command, dir string, header doc.GenManHeader) error {
	var page bytes.Buffer
	own, compressed := header, gzip.NewWriter(&page)
	err := errors.Join(doc.GenMan(c, &own, compressed), compressed.Close(),
		os.WriteFile(filepath.Join(dir, strings.ReplaceAll(c.CommandPath(), " ", "-")+".1.gz"), page.Bytes(), 0o644))
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			err = errors.Join(err, writePages(sub, dir, header))
		}
	}
	return err
}
