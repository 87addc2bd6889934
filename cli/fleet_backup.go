package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/offline"
)

const recoveryHelp = `
Before you run this command, stop the sidecar on every voter, including this one. Otherwise, two
fleets would manage the same database servers. If a host is unreachable, make sure that its
ProxySQL is stopped, or it could keep sending writes to an old primary. Run the command as the
sidecar's user, for example with ` + "`sudo -u remora`" + `.

The recovered data may predate the last failover, so the new fleet starts paused and queries the
database servers to find each cluster's primary. The new fleet gets a new ID, and this node is
its only voter. The new fleet overwrites the routes that the old fleet set in ProxySQL.`

func (a *app) backupCommands() []*cobra.Command {
	backup := &cobra.Command{
		Use: "backup FILE", Short: "Back up the fleet's configuration and history to a new file",
		Long: `Saves the fleet's clusters, policies, history, tokens, pauses and downtimes to a file. The file
must not already exist. The backup contains no passwords, and tokens are stored only as hashes.`, Args: takes("FILE"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			f.timeout = max(f.timeout, slowRequest)
			raw, err := f.ask("back up the ledger").Backup(ctx)
			if err != nil {
				return err
			}
			if _, err := os.Lstat(args[0]); err == nil {
				return fmt.Errorf("%s already exists; choose another name", args[0])
			}
			if err := atomicfile.WriteJSON(args[0], 0o600, raw); err != nil {
				return fmt.Errorf("cannot save the backup: %w", err)
			}
			return a.done("Saved the ledger to %s.", args[0])
		}),
	}
	var (
		yes        bool
		keep       tokenChoice
		keepsTrust bool
	)
	recoverFleet := &cobra.Command{
		Use: "recover", Short: "Use this node to rebuild a fleet that has lost quorum",
		Long: "Starts a new fleet from this host's copy of the fleet's data (in data_dir).\n" +
			recoveryHelp, Args: takes(),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.onStoppedNode(func(cfg *config.Config, node *offline.StoppedNode) error {
				state, err := node.State()
				if err != nil {
					return fmt.Errorf("cannot read the ledger: %w", err)
				}
				return a.recoverFleet(c.Context(), node, state, "the log of "+cfg.Node, tokenChoice{all: true}, yes)
			})
		},
	}
	restore := &cobra.Command{
		Use: "restore FILE", Short: "Restore a fleet from a backup, starting with this node",
		Long: "Starts a new fleet on this host from a file created by `remora fleet backup`. The API\n" +
			"tokens of the backup stay invalid unless you keep them, because they may have been revoked since.\n" +
			recoveryHelp, Args: takes("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			state, err := readBackup(args[0])
			if err != nil {
				return err
			}
			trusted, advice := state.Specs.Trusted, ""
			if len(trusted) > 0 {
				a.showOnStderr(func(p *page) { viewTrustOfBackup(p, trusted, keepsTrust) })
			}
			if len(trusted) > 0 && !keepsTrust { // whoever can change the file could get the passwords
				state, advice = state.WithoutTrust(), "\nif the trusted servers above are yours, add --keep-trusted-servers"
			}
			return a.onStoppedNode(func(_ *config.Config, node *offline.StoppedNode) error {
				if err := node.CheckBackup(state); err != nil {
					return exitWith(exitRefused, fmt.Errorf("nothing was restored, because this node's configuration file does "+
						"not permit the clusters in %s:\n%w%s", args[0], err, advice))
				}
				return a.recoverFleet(c.Context(), node, state, "the backup "+filepath.Base(args[0]), keep, yes)
			})
		},
	}
	for _, c := range []*cobra.Command{recoverFleet, restore} {
		c.Flags().BoolVarP(&yes, "yes", "y", false, "confirm that the sidecars of all other voters are stopped")
	}
	restore.Flags().StringSliceVar(&keep.names, "keep-token", nil, "accept the backup's API token `NAME` again; can be repeated")
	restore.Flags().BoolVar(&keep.all, "keep-tokens", false, "accept all API tokens of the backup again")
	restore.Flags().BoolVar(&keepsTrust, "keep-trusted-servers", false, "let the backup's trusted servers receive passwords again")
	return []*cobra.Command{backup, restore, recoverFleet}
}

// readBackup reads a file that `remora fleet backup` of this or an earlier release has written.
func readBackup(file string) (*ledger.State, error) {
	text, err := textfile.Read(file, api.MaxBackupMiB)
	if err != nil {
		return nil, fmt.Errorf("cannot read the backup: %w", err)
	}
	state, err := ledger.Decode(strings.NewReader(text))
	if errors.Is(err, ledger.ErrNewerVersion) {
		return nil, fmt.Errorf("cannot read the backup %s: %w; restore it with that version", file, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is damaged, or is not a backup created by `remora fleet backup`: %w", file, err)
	}
	return state, nil
}

// recoverFleet asks for confirmation, and makes this node the first voter of a new fleet.
func (a *app) recoverFleet(ctx context.Context, node *offline.StoppedNode, state *ledger.State, source string,
	keep tokenChoice, yes bool) error {
	const what = "recover the fleet"
	kept, revoked, err := keep.split(state.Tokens)
	if err != nil {
		return err
	}
	if state.Fleet == "" {
		return exitWith(exitRefused, fmt.Errorf("cannot %s: %s contains no fleet data; run `remora fleet recover` on "+
			"another voter, or restore a valid backup", what,
			source))
	}
	if err := state.CheckFinished(); err != nil {
		return exitWith(exitRefused, fmt.Errorf("cannot %s from %s, and nothing was changed: %w\nFirst %s with that "+
			"version, and upgrade after these steps", what, source, err, what))
	}
	if running := node.RunningVoters(ctx, state); len(running) > 0 {
		return exitWith(exitRefused, fmt.Errorf("cannot %s: Remora is still running on %s; stop the sidecar on every "+
			"voter first", what,
			phrase.List(running)))
	}
	if !yes {
		events, _ := state.Events.After(0)
		a.showOnStderr(func(p *page) {
			p.say(0, plain, "The saved fleet data contains %s. Voters: %s.",
				phrase.Plural(len(state.Specs.Clusters), "cluster",
					"clusters"), phrase.List(state.Voters()))
			if n := len(events); n > 0 {
				p.say(0, plain, "The last saved event is dated %s. Later changes will be lost.", p.instant(events[n-1].At))
			}
			showTokens(p, kept, revoked)
		})
		if err := a.confirm(what, "Are the sidecars of all other voters stopped? Type \"stopped\" to continue: ",
			"stopped"); err != nil {
			return err
		}
	}
	fleet, old, err := node.Recover(state, source, a.user(), revoked)
	if err != nil {
		return fmt.Errorf("cannot %s: %w", what, err)
	}
	names := append([]string{}, xslices.Map(kept, func(t ledger.Token) string { return t.Name })...)
	return a.give(map[string]any{"fleet": fleet, "old_log": old, "tokens": names, "revoked_tokens": revoked}, func(p *page) {
		p.say(0, good, "Created fleet %s from %s. The previous Raft log is in %s.", fleet, source, old)
		showTokens(p, kept, revoked)
		if a.getenv(config.PodVariable) != "" {
			p.say(0, plain, "Continue with docs/start/kubernetes.md#recover-a-fleet.")
			return
		}
		p.say(0, plain, "Next:")
		p.say(2, plain, "1. Start the sidecar on this host.")
		p.say(2, plain, "2. For each host that is permanently lost, make sure that its ProxySQL is stopped, and run "+
			"`remora node remove NODE --force`. On every surviving voter except this one, run `remora node reset` and "+
			"start the sidecar.")
		p.say(2, plain, "3. Check the primaries with `remora status`, then run `remora resume --all`.")
		p.say(2, plain, "4. Add voters until there are three again. See docs/on-call/emergency.md#recover-a-fleet.")
	})
}
