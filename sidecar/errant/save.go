// Package errant saves the transactions that a server has and its primary lacks in data_dir, as
// events and as SQL, and reverts them. It never deletes a file that has the only copy of a
// transaction.
package errant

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
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

// Dir is the directory in data_dir that contains the saved transactions.
const Dir = "rescued"

// largestSet limits the text of a GTID set in the ledger, and longestNote that of a reason. Both
// are in bytes.
const largestSet, longestNote = 16 << 10, 500

// Servers reads the binary logs of the servers, and reverts transactions.
type Servers interface {
	SaveTransactions(ctx context.Context, addr topology.Addr, want gtid.Set, to mysql.Files) (mysql.Saved, error)
	Revert(ctx context.Context, request mysql.RevertRequest) (mysql.RevertResult, error)
	// CheckSaved compares a file of saved transactions with a server, and changes nothing.
	CheckSaved(ctx context.Context, addr topology.Addr, file io.Reader) ([]model.SavedTransaction, error)
}

// Steps executes the steps [model.SaveErrant] and [model.Revert] for one cluster.
type Steps struct {
	Cluster  string
	Config   *config.Config
	Log      *slog.Logger
	Version  string // of Remora
	Proposer consensus.Proposer
	Ledger   interface{ State() *ledger.State }
	Servers  Servers // nil: binary logs cannot be read

	running sync.Map // by address: the [model.RunningRevert]
}

// dir returns the directory for saved transactions and temporary files.
func (s *Steps) dir() (string, error) {
	if s.Config.DataDir == "" {
		return "", errors.New("the transactions cannot be saved, because data_dir is not configured on " + s.Config.Node)
	}
	if s.Servers == nil {
		return "", errors.New("this sidecar cannot read binary logs")
	}
	dir, err := filepath.Abs(filepath.Join(s.Config.DataDir, Dir))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("cannot create the directory for saved transactions: %w", err)
	}
	return dir, nil
}

// Save saves the transactions of a step, and commits where the files are. Each attempt reads them
// again, because a server can reuse GTIDs, but it keeps no second copy with the same content. An
// incomplete copy is committed too, but Save returns an error.
func (s *Steps) Save(ctx context.Context, step model.Step) error {
	dir, err := s.dir()
	if err != nil {
		return err
	}
	id := sha256.Sum256([]byte(step.Until.String()))
	server := strings.NewReplacer(":", "_", "[", "", "]", "").Replace(string(step.Target))
	name := fmt.Sprintf("%s-%s-%x-%s", s.Cluster, server, id[:6], time.Now().UTC().Format("20060102T150405.000"))
	record := &ledger.RecordSaved{Cluster: s.Cluster, Rescued: model.SavedFile{Server: step.Target, Set: step.Until,
		Node: s.Config.Node, File: filepath.Join(dir, name+model.EventsSuffix+".sql")}}
	if err := s.write(ctx, step, record); err != nil {
		return err
	}
	r := record.Rescued
	if s.isDuplicate(r) {
		return errors.Join(os.Remove(r.File), os.Remove(r.EventsFile()))
	}
	if _, err = s.Proposer.Commit(ctx, ledger.Command{Rescue: record}); err != nil {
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

// write writes and syncs both files, and completes their record.
func (s *Steps) write(ctx context.Context, step model.Step, record *ledger.RecordSaved) error {
	r := &record.Rescued
	dir := filepath.Dir(r.File)
	room, err := spaceIn(dir)
	if err != nil {
		return err
	}
	to := mysql.Files{TempDir: dir, SQLLimit: min(fileLimit, room/4)}
	to.EventsLimit = room - to.SQLLimit
	return atomicfile.Write(r.File, 0o600, func(sql io.Writer) error {
		if _, err := io.WriteString(sql, s.header(step, r)); err != nil {
			return err
		}
		err := atomicfile.Write(r.EventsFile(), 0o600, func(events io.Writer) error {
			to.SQL, to.Events = sql, events
			saved, err := s.Servers.SaveTransactions(ctx, step.Target, step.Until, to)
			describe(r, saved, to.EventsLimit)
			record.BeforeCrash = unlessTooLarge(saved.BeforeCrash)
			return err
		})
		if err == nil {
			_, err = fmt.Fprintf(sql, "\n-- Total: %s, %s. %s\n", phrase.Count(r.Transactions, "transaction"),
				phrase.Count(r.Changes, "change"), strings.Trim(r.Note+"; "+r.SQLNote, "; "))
		}
		return err
	})
}

// describe completes a record. limit is that of the events, in bytes.
func describe(r *model.SavedFile, saved mysql.Saved, limit int) {
	notes := notesAbout(saved, limit)
	r.Transactions, r.Changes, r.Note = saved.Transactions, saved.Changes, strings.Join(notes, "; ")
	r.LacksOnlyUnlogged = len(notes) == 1 && !saved.NotFound.Empty()
	r.Heartbeats, r.Idle, r.Data = saved.Heartbeats, saved.Idle, unlessTooLarge(saved.Data)
	r.Irreversible, r.LacksKeys = saved.Irreversible, saved.LacksKeys
	if saved.Obstacle != nil {
		r.Obstacle = phrase.Clip(saved.Obstacle.Reason, longestNote)
	}
	if saved.Comments > 0 {
		r.SQLNote = fmt.Sprintf("it differs from the original in %s (for example: %s)", phrase.Count(saved.Comments, "place"),
			phrase.Clip(saved.Why, longestNote))
	}
}

// isDuplicate reports whether this node has an earlier, complete copy with the same content.
func (s *Steps) isDuplicate(r model.SavedFile) bool {
	for _, old := range s.Ledger.State().Clusters[s.Cluster].Rescued {
		isSameSet := old.Server == r.Server && old.Set.Equal(r.Set) && !old.Obsolete
		if !isSameSet || old.Node != r.Node || !old.IsComplete() || old.File == r.File {
			continue
		}
		before, oldErr := checksumOf(old)
		now, err := checksumOf(r)
		if oldErr == nil && err == nil && bytes.Equal(before, now) {
			return true
		}
	}
	return false
}

// checksumOf returns the SHA-256 of the events and of the SQL, without the comment at its start.
func checksumOf(r model.SavedFile) ([]byte, error) {
	events, err := os.Open(r.EventsFile())
	if err != nil {
		return nil, err
	}
	defer events.Close()
	sql, err := os.Open(r.File)
	if err != nil {
		return nil, err
	}
	defer sql.Close()
	text := bufio.NewReader(sql)
	for line := "--"; strings.HasPrefix(line, "--"); {
		line, err = text.ReadString('\n')
		if err != nil {
			return nil, err
		}
	}
	sum := sha256.New()
	_, err = io.Copy(sum, io.MultiReader(events, text))
	return sum.Sum(nil), err
}

// notesAbout describes what the exact copy lacks. `limit` is its largest size in bytes.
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
	if saved.HasGap {
		notes = append(notes, "the binary log has an incident event, so it may lack changes")
	}
	return notes
}

func (s *Steps) header(step model.Step, r *model.SavedFile) string {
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
-- skip rows that no longer have their original values. Triggers fire again. Lines with "INEXACT" or
-- "not replayable" mark where this SQL differs from the original events, which are in
-- %s.
`, step.Target, s.Cluster, primary, step.Until, time.Now().UTC().Format(time.RFC3339), s.Config.Node, s.Version, r.EventsFile())
}

// unlessTooLarge returns a set if it fits into the ledger, and otherwise the empty set.
func unlessTooLarge(set gtid.Set) gtid.Set {
	if len(set.String()) > largestSet {
		return gtid.Set{}
	}
	return set
}
