package websites

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"sync"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

const (
	// thinking is the time between two edits of a user.
	thinking = time.Second
	// patience is how long a user waits for an edit.
	patience = time.Minute
)

// Edit is what a user got for one edit.
type Edit struct {
	lab.Interval
	Err error

	text string
}

// Editors are the users of a site.
type Editors struct {
	*Site

	load  *lab.Load
	mu    sync.Mutex
	edits []Edit
}

// StartEditors lets users edit until Stop, or the end of the lab.
func (s *Site) StartEditors(ctx context.Context, l *lab.Lab, users int) (e *Editors, err error) {
	e = &Editors{Site: s}
	e.load, err = l.Load(ctx, lab.LoadOptions{Addrs: []string{s.url}, Writers: users, Pace: thinking, Timeout: patience,
		Request: e.editOnce})
	return e, err
}

func (e *Editors) editOnce(ctx context.Context, user int) {
	x := Edit{text: rand.Text()}
	x.From = time.Now()
	x.Err = e.edit(ctx, user, x.text)
	x.To = time.Now()
	if ctx.Err() != nil { // Stop has ended the request
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.edits = append(e.edits, x)
}

// Stop ends the edits.
func (e *Editors) Stop() { e.load.Stop() }

// During returns the completed edits that overlap a period.
func (e *Editors) During(period lab.Interval) (list []Edit) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, x := range e.edits {
		if x.To.After(period.From) && x.From.Before(period.To) {
			list = append(list, x)
		}
	}
	return list
}

// Lost counts the successful edits that a server does not have exactly once. Call it after Stop.
func (e *Editors) Lost(ctx context.Context, db *sql.DB) (lost int, err error) {
	rows, err := db.QueryContext(ctx, e.savedTexts)
	if err != nil {
		return 0, fmt.Errorf("read the edits of %s: %w", e.Name, err)
	}
	defer func() { _ = rows.Close() }()
	saved := map[string]int{}
	for rows.Next() {
		var text string
		if err := rows.Scan(&text); err != nil {
			return 0, err
		}
		saved[text]++
	}
	for _, x := range e.edits {
		if x.Err == nil && saved[x.text] != 1 {
			lost++
		}
	}
	return lost, rows.Err()
}
