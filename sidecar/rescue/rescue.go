// Package rescue saves the transactions that a server has and its primary lacks, as files of SQL in
// data_dir, and reverts them. It never deletes a file that has the only copy of a transaction.
package rescue

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

// Dir is the directory in data_dir that contains the saved transactions.
const Dir = "rescued"

const (
	// fileLimit limits the SQL in one file of saved transactions, in bytes.
	fileLimit = 256 << 20
	// dirLimit limits all files of saved transactions on a node, in bytes. reserve is the
	// space on the disk that they must leave free for Raft, in bytes.
	dirLimit = 2 << 30
	reserve  = 256 << 20
	// largestSet limits the text of a GTID set in the ledger, in bytes.
	largestSet = 16 << 10
)

// Servers reads the binary logs of the servers, and reverts transactions.
type Servers interface {
	// SaveTransactions writes transactions of a server as SQL, at most limit bytes.
	SaveTransactions(ctx context.Context, addr topology.Addr, want gtid.Set, w io.Writer, limit int) (mysql.Saved, error)
	// Discard reverts transactions of a server. If dry is true, it only checks whether that is
	// possible.
	Discard(ctx context.Context, addr topology.Addr, extra gtid.Set, dry bool) (mysql.Discarded, error)
	// CheckSaved compares a file of saved transactions with a server, and changes nothing.
	CheckSaved(ctx context.Context, addr topology.Addr, file io.Reader) ([]model.SavedTransaction, error)
}

// Steps executes the steps [model.SaveErrant] and [model.Discard] for one cluster.
type Steps struct {
	Cluster  string
	Config   *config.Config
	Log      *slog.Logger
	Version  string // of Remora
	Proposer consensus.Proposer
	Ledger   interface{ State() *ledger.State }
	Servers  Servers // nil: binary logs cannot be read
}

// Save saves the transactions of a step as SQL and commits where the file is. Each attempt reads
// them again, because a server can reuse GTIDs, but a second file with the same SQL is not kept.
// An incomplete file is committed
// too, but Save returns an error.
func (s *Steps) Save(ctx context.Context, step model.Step) error {
	if s.Config.DataDir == "" {
		return errors.New("the transactions cannot be saved, because data_dir is not configured on " + s.Config.Node)
	}
	if s.Servers == nil {
		return errors.New("this sidecar cannot read binary logs")
	}
	dir, err := filepath.Abs(filepath.Join(s.Config.DataDir, Dir))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("cannot create the directory for saved transactions: %w", err)
	}
	limit, err := spaceIn(dir)
	if err != nil {
		return err
	}
	id := sha256.Sum256([]byte(step.Until.String()))
	server := strings.NewReplacer(":", "_", "[", "", "]", "").Replace(string(step.Target))
	r := model.Rescued{
		Server: step.Target, Set: step.Until, Node: s.Config.Node,
		File: filepath.Join(dir, fmt.Sprintf("%s-%s-%x-%s.sql", s.Cluster, server, id[:6],
			time.Now().UTC().Format("20060102T150405.000"))),
	}
	var beforeCrash gtid.Set
	err = atomicfile.Write(r.File, 0o600, func(w io.Writer) error {
		if _, err := io.WriteString(w, s.header(step)); err != nil {
			return err
		}
		saved, err := s.Servers.SaveTransactions(ctx, step.Target, step.Until, w, limit)
		if err != nil {
			return err
		}
		notes := notesAbout(saved, limit)
		r.Transactions, r.Changes, r.Note = saved.Transactions, saved.Changes, strings.Join(notes, "; ")
		r.LacksOnlyUnlogged = len(notes) == 1 && !saved.NotFound.Empty()
		r.Heartbeats, r.Idle, r.Data = saved.Heartbeats, saved.Idle, unlessTooLarge(saved.Data)
		r.Irreversible, r.LacksKeys = saved.Irreversible, saved.LacksKeys
		beforeCrash = unlessTooLarge(saved.BeforeCrash)
		_, err = fmt.Fprintf(w, "\n-- Total: %s, %s. %s\n", phrase.Count(r.Transactions, "transaction"),
			phrase.Count(r.Changes, "change"), r.Note)
		return err
	})
	if err != nil {
		return err
	}
	if s.isDuplicate(r) {
		return os.Remove(r.File)
	}
	_, err = s.Proposer.Commit(ctx, ledger.Command{Rescue: &ledger.Rescue{Cluster: s.Cluster, Rescued: r,
		BeforeCrash: beforeCrash}})
	if err != nil {
		return fmt.Errorf("the transactions from %s were saved in %s, but Remora could not record this: %w", step.Target,
			r.File, err)
	}
	s.Log.Warn("extra transactions saved", "server", step.Target, "set", step.Until.String(),
		"file", r.File, "note", r.Note)
	if !r.IsComplete() {
		return fmt.Errorf("the transactions are %s", r)
	}
	return nil
}

// isDuplicate reports whether this node has an earlier, complete file with the same SQL.
func (s *Steps) isDuplicate(r model.Rescued) bool {
	for _, old := range s.Ledger.State().Clusters[s.Cluster].Rescued {
		isSameSet := old.Server == r.Server && old.Set.Equal(r.Set) && !old.Obsolete
		if !isSameSet || old.Node != r.Node || !old.IsComplete() || old.File == r.File {
			continue
		}
		before, oldErr := checksumOfSQL(old.File)
		now, err := checksumOfSQL(r.File)
		if oldErr == nil && err == nil && bytes.Equal(before, now) {
			return true
		}
	}
	return false
}

// checksumOfSQL returns the SHA-256 of a saved file without the comment at its start.
func checksumOfSQL(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text := bufio.NewReader(file)
	for line := "--"; strings.HasPrefix(line, "--"); {
		line, err = text.ReadString('\n')
		if err != nil {
			return nil, err
		}
	}
	sum := sha256.New()
	_, err = io.Copy(sum, text)
	return sum.Sum(nil), err
}

// notesAbout describes what a saved file lacks. `limit` is its largest size in bytes.
func notesAbout(saved mysql.Saved, limit int) []string {
	var notes []string
	if saved.Truncated {
		notes = append(notes,
			fmt.Sprintf("TRUNCATED: the limit of %d MiB was reached, so all later transactions are missing", limit>>20))
	}
	if !saved.Purged.Empty() {
		notes = append(notes, fmt.Sprintf("transactions %s were not saved, because their binary logs were purged",
			saved.Purged))
	}
	if !saved.NotFound.Empty() {
		notes = append(notes, fmt.Sprintf("transactions %s were not saved, because they are not in the "+
			"server's binary logs", saved.NotFound))
	}
	if saved.Comments > 0 {
		notes = append(notes, fmt.Sprintf("review the file before you run it, because %s could not be converted to "+
			"exact SQL (for example: %s)",
			phrase.Count(saved.Comments, "change"), saved.Why))
	}
	return notes
}

func (s *Steps) header(step model.Step) string {
	writer := s.Ledger.State().Clusters[s.Cluster].Route.Writer
	primary := "primary " + string(writer)
	if step.Target == writer { // the top server of a standby
		primary = "the primary of the active site"
	}
	return fmt.Sprintf(`-- Transactions on %s (cluster %s) that %s does not have:
-- %s
-- Extracted from the binary logs at %s by %s (Remora %s).
-- If "remora rescued list" says that no client saw them succeed, do not apply them: the clients
-- may have repeated them. Otherwise compare each transaction with the primary's data, and run
-- those that you need on the primary with the mysql client. The UPDATE and DELETE statements below
-- skip rows that no longer have their original values.
SET NAMES utf8mb4;
SET time_zone='+00:00', sql_mode='NO_AUTO_VALUE_ON_ZERO';
`, step.Target, s.Cluster, primary, step.Until, time.Now().UTC().Format(time.RFC3339), s.Config.Node, s.Version)
}

// spaceIn returns how many bytes the next file of saved transactions may have. Old files are
// never deleted, because they may be the only copy.
func spaceIn(dir string) (int, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return 0, fmt.Errorf("list the saved transactions: %w", err)
	}
	var used int64
	for _, f := range files {
		if info, err := f.Info(); err == nil { // an error means that the file was just deleted
			used += info.Size()
		}
	}
	free, _, err := host.DiskSpace(dir)
	if err != nil {
		return 0, fmt.Errorf("cannot check the free space in %s: %w", dir, err)
	}
	return spaceFor(dir, used, int64(free))
}

func spaceFor(dir string, used, free int64) (int, error) {
	room := min(fileLimit, dirLimit-used, free-reserve)
	// A small file may use the reserve. It is enough to prove that an old primary has only
	// heartbeats.
	const small, leastFree = 1 << 20, 32 << 20
	if free >= leastFree {
		room = max(room, min(small, dirLimit-used))
	}
	if room < small {
		return 0, fmt.Errorf("not enough space: %s uses %d MiB of its %d MiB limit. The disk has %d MiB free, and %d "+
			"MiB must stay free for Raft. If the directory is at its limit, review the saved files and move them "+
			"elsewhere. Otherwise, free up disk space",
			dir, used>>20, int64(dirLimit>>20), free>>20, int64(reserve>>20))
	}
	return int(room), nil
}

// Revert reverts the transactions of a step.
func (s *Steps) Revert(ctx context.Context, step model.Step) error {
	if s.Servers == nil {
		return errors.New("this sidecar cannot read binary logs")
	}
	done, err := s.Servers.Discard(ctx, step.Target, step.Until, false)
	if err != nil {
		return err
	}
	s.Log.Warn("extra transactions reverted", "server", step.Target,
		"set", step.Until.String(), "transactions", done.Transactions, "rows", done.Rows)
	return nil
}

// unlessTooLarge returns a set if it fits into the ledger, and otherwise the empty set.
func unlessTooLarge(set gtid.Set) gtid.Set {
	if len(set.String()) > largestSet {
		return gtid.Set{}
	}
	return set
}
