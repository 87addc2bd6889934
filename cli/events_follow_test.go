package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/raft/ledger"
)

// logOf returns a log with the events 1 to last.
func logOf(last uint64) *ledger.Events {
	log := &ledger.Events{Last: last}
	for id := uint64(1); id <= last; id++ {
		log.List = append(log.List, event.Event{ID: id, At: noon, Kind: event.LeaderChanged,
			Message: fmt.Sprintf("This is event %d.", id)})
	}
	return log
}

// follower is a running `remora events --follow`.
type follower struct {
	t         *testing.T
	lines     chan string // of stdout
	interrupt func()      // like Ctrl-C
	ended     chan outcome
}

func follow(t *testing.T, nodes []string, args ...string) *follower {
	ctx, interrupt := context.WithCancel(t.Context())
	read, write := io.Pipe()
	f := &follower{t: t, lines: make(chan string), interrupt: interrupt, ended: make(chan outcome, 1)}
	go func() {
		c := cli{env: map[string]string{"REMORA_NODES": strings.Join(nodes, ",")}, ctx: ctx, reader: write}
		f.ended <- c.run(t, append([]string{"events", "--follow"}, args...)...)
		write.Close()
	}()
	go func() {
		defer close(f.lines)
		for lines := bufio.NewScanner(read); lines.Scan(); {
			f.lines <- lines.Text()
		}
	}()
	return f
}

// next returns the next line. It is empty if the command has ended.
func (f *follower) next() string {
	f.t.Helper()
	select {
	case line := <-f.lines:
		return line
	case <-time.After(20 * time.Second):
		f.t.Fatal("no line within 20 s")
		return ""
	}
}

func (f *follower) want(text string) {
	f.t.Helper()
	if line := f.next(); !strings.Contains(line, text) {
		f.t.Fatalf("the next line is %q, want %q", line, text)
	}
}

// end interrupts the command and checks that it has printed nothing more.
func (f *follower) end() {
	f.t.Helper()
	f.interrupt()
	if line := f.next(); line != "" {
		f.t.Errorf("another line: %q", line)
	}
	if o := <-f.ended; o.code != exitOK || o.err != "" {
		f.t.Errorf("exit code %d, stderr %q", o.code, o.err)
	}
}

func TestFollowingEventsContinuesAfterALostConnection(t *testing.T) {
	for name, stops := range map[string]bool{"the connection breaks": false, "the sidecar stops": true} {
		t.Run(name, func(t *testing.T) {
			node, other := &fakeNode{name: "r1"}, &fakeNode{name: "r2"}
			node.record(logOf(2))
			other.record(logOf(2))
			first := httptest.NewServer(node.handler())
			t.Cleanup(first.Close)
			nodes := []string{first.URL}
			if stops {
				nodes = append(nodes, other.serve(t))
			}
			f := follow(t, nodes, "--limit", "1")
			f.want("This is event 2.")
			node.record(logOf(3))
			f.want("This is event 3.")
			first.CloseClientConnections()
			if stops {
				first.Close()
			}
			node.record(logOf(5)) // events 4 and 5 happen while no connection exists
			other.record(logOf(5))
			f.want("This is event 4.")
			f.want("This is event 5.")
			f.end()
		})
	}
}

func TestFollowedEventsAreOneLineOfJSONEach(t *testing.T) {
	node := &fakeNode{name: "r1"}
	node.record(logOf(1))
	f := follow(t, []string{node.serve(t)}, "--json")
	for id := uint64(1); id <= 3; id++ {
		var x event.Event
		if line := f.next(); json.Unmarshal([]byte(line), &x) != nil || x.ID != id {
			t.Fatalf("line %d is %q", id, line)
		}
		node.record(logOf(id + 1))
	}
	f.want("This is event 4.")
	f.end()
}

func TestFollowingEventsReportsAnOutageOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		h := (&fakeNode{name: "r1", events: logOf(1)}).handler()
		net := wire{"r1:3030": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Accept") == "text/event-stream" {
				w.WriteHeader(lostAnswer)
				return
			}
			h.ServeHTTP(w, r)
		})}
		o := cli{ctx: ctx, transport: net}.run(t, "events", "--follow", "--node", "r1:3030")
		o.want(t, exitOK, "This is event 1.")
		if n := strings.Count(o.err, "no sidecar responded"); n != 1 {
			t.Errorf("%d messages in a minute:\n%s", n, o.err)
		}
	})
}
