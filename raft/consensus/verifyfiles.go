package consensus

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// verify reads the whole log, in order to find damage before Raft runs.
func (s *logStore) verify() error {
	return s.read(func() error {
		first, err := s.BoltStore.FirstIndex()
		if err != nil {
			return err
		}
		last, err := s.BoltStore.LastIndex()
		if err != nil {
			return err
		}
		newest := uint64(0)
		for i := first; first > 0 && i <= last; i++ {
			var l raft.Log
			if err := s.BoltStore.GetLog(i, &l); err != nil {
				return fmt.Errorf("%w: entry %d: %s", ErrDamagedDir, i, err.Error()) // here a missing entry means damage
			}
			if l.Index != i || l.Term < newest || (l.Type == raft.LogCommand && !json.Valid(l.Data)) {
				return fmt.Errorf("%w: entry %d is corrupt", ErrDamagedDir, i)
			}
			newest = l.Term
		}
		return s.verifyTerms(newest)
	})
}

// verifyTerms compares the stored terms with the term of the newest entry.
func (s *logStore) verifyTerms(newest uint64) error {
	for _, key := range []string{"CurrentTerm", "LastVoteTerm"} {
		term, err := s.BoltStore.GetUint64([]byte(key))
		if errors.Is(err, raftboltdb.ErrKeyNotFound) {
			term, err = newest, nil
		}
		if err == nil && term >= 1<<63 { // elections never reach it, and could not continue after it
			err = fmt.Errorf("the stored term %d is too large to be valid; the newest entry has term %d", term, newest)
		}
		if err == nil && key == "CurrentTerm" && term < newest {
			err = fmt.Errorf("its newest entry has term %d, but the stored term is only %d", newest, term)
		}
		if err != nil {
			return fmt.Errorf("%w: %w (key %s)", ErrDamagedDir, err, key)
		}
	}
	return nil
}
