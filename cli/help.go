package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/internal/xslices"
)

// dailyCommands are those that `remora --help` lists.
var dailyCommands = []string{"status", "doctor", "switchover", "failover", "pause", "resume", "server drain",
	"server undrain", "recovery list", "explain"}

// otherWords lead from the commands of orchestrator and Patroni, and from common words, to ours.
var otherWords = []struct {
	words    string
	commands []string
}{
	{"takeover", []string{"switchover", "failover", "site takeover"}},
	{"promote", []string{"switchover", "failover"}},
	{"demote graceful-master-takeover graceful-master-takeover-auto", []string{"switchover"}},
	{"recover force-master-failover force-master-takeover", []string{"failover"}},
	{"maintenance", []string{"server drain", "pause"}},
	{"downtime begin-downtime begin-maintenance", []string{"server drain"}},
	{"end-downtime end-maintenance", []string{"server undrain"}},
	{"disable-global-recoveries", []string{"pause"}},
	{"enable-global-recoveries", []string{"resume"}},
	{"list ls clusters members replication-analysis which-cluster-master", []string{"status"}},
	{"history recoveries audit-recovery", []string{"recovery list"}},
	{"ack-cluster-recoveries ack-all-recoveries", []string{"recovery ack"}},
	{"abort", []string{"recovery cancel", "operation cancel"}},
	{"reinit clone", []string{"server rejoin"}},
	{"restart", []string{"cluster rolling-restart"}},
	{"discover", []string{"cluster add", "server add"}},
	{"register-candidate", []string{"server promotion"}},
	{"show-config edit-config", []string{"config export", "config apply"}},
}

// addShortHelp limits the first help to the daily commands, and adds a topic with all of them.
func addShortHelp(root *cobra.Command) {
	usual := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		if c != root {
			usual(c, args)
			return
		}
		_, _ = fmt.Fprintf(c.OutOrStdout(), "%s\n\nDaily commands:\n%s\nMore:\n"+
			"  remora help commands    List all commands, help topics and global flags\n"+
			"  remora COMMAND --help   Explain one command\n", root.Long, listCommands(findCommands(root, dailyCommands)))
	})
	all := &cobra.Command{Use: "commands", Short: "All commands"}
	all.SetHelpFunc(func(c *cobra.Command, _ []string) { _, _ = io.WriteString(c.OutOrStdout(), describeAll(root)) })
	root.AddCommand(all)
}

func describeAll(root *cobra.Command) string {
	var text strings.Builder
	for _, g := range slices.Concat(root.Groups(), []*cobra.Group{{Title: "Other commands and help topics:"}}) {
		var list []*cobra.Command
		for _, c := range root.Commands() {
			if c.GroupID == g.ID && !c.Hidden {
				list = append(append(list, c), c.Commands()...)
			}
		}
		fmt.Fprintf(&text, "%s\n%s\n", g.Title, listCommands(list))
	}
	return text.String() + "Global flags:\n" + root.PersistentFlags().FlagUsagesWrapped(100)
}

func findCommands(root *cobra.Command, names []string) []*cobra.Command {
	return xslices.Map(names, func(name string) *cobra.Command {
		c, _, _ := root.Find(strings.Fields(name)) // a test checks the names
		return c
	})
}

func listCommands(list []*cobra.Command) string {
	width := 0
	for _, c := range list {
		width = max(width, len(c.CommandPath()))
	}
	return xslices.Join(list, "", func(c *cobra.Command) string {
		return fmt.Sprintf("  %-*s   %s\n", width, c.CommandPath(), c.Short)
	})
}

// suggestCommand returns an error with the commands that a user may mean, if the first argument is
// a word of another tool or lacks its noun. It never runs them, because they are not equivalent.
func suggestCommand(root *cobra.Command, args []string) error {
	if _, _, err := root.Find(args); err == nil {
		return nil
	}
	var found []*cobra.Command
	for _, row := range otherWords {
		if slices.Contains(strings.Fields(row.words), args[0]) {
			found = findCommands(root, row.commands)
		}
	}
	for _, noun := range root.Commands() {
		for _, verb := range noun.Commands() {
			if verb.Name() == args[0] && !slices.Contains(found, verb) {
				found = append(found, verb)
			}
		}
	}
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("unknown command %q; did you mean this?\n%s", args[0], listCommands(found))
}
