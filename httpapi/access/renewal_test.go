package access

import (
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// An authority whose clock is ahead signs certificates that are not valid yet, and new files may be
// unreadable until their owner is set. When these problems disappear, the size and time of the file
// do not change.
func TestRenewedCertificateIsUsedAsSoonAsItIsValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newTestCA(t)
		f, err := New(Settings{Node: "n1", Members: []Member{{Name: "n1"}}, Method: Method{Files: ca.files("n1")}},
			quietLog())
		if err != nil {
			t.Fatal(err)
		}
		inUse := func() string {
			<-time.After(2 * checkFiles)
			return f.rules.Load().current.credentials().leaf.Leaf.SerialNumber.String()
		}
		before := inUse()
		ca.filesBetween(time.Now().Add(10*time.Minute), time.Time{}, "n1")
		if inUse() != before {
			t.Error("a certificate that is not valid yet is in use")
		}
		if n := f.Notices(); len(n) != 1 || !strings.Contains(n[0], "cannot load the new certificates") {
			t.Errorf("%q", n)
		}
		<-time.After(10 * time.Minute)
		if inUse() == before {
			t.Error("the new certificate is valid and not in use")
		}
		if n := f.Notices(); len(n) != 0 {
			t.Errorf("%q", n)
		}
	})
}

// An expired certificate can be the reason to change to a secret. A node that restarts during the
// change must start. It must also start afterwards, with `accept_old` still in its configuration.
func TestExpiredOldMethodDoesNotPreventStart(t *testing.T) {
	ca := newTestCA(t)
	expired, removed := ca.filesUntil(time.Now().Add(-time.Minute), "n1"),
		Files{CA: "removed", Cert: "removed", Key: "removed"}
	for name, tc := range map[string]struct {
		old   Files
		until time.Duration
		want  string // expected text in the error
	}{
		"expired":                     {expired, time.Hour, ""},
		"removed after the change":    {removed, -time.Hour, ""},
		"removed during the change":   {removed, time.Hour, "no such file"},
		"another node's certificates": {ca.files("n2"), time.Hour, "the certificate is for n2"},
	} {
		s := Settings{Node: "n1", Members: []Member{{Name: "n1"}, {Name: "n2"}}, Method: Method{Secret: secretA},
			Old: &Method{Files: tc.old}, Until: time.Now().Add(tc.until)}
		f, err := New(s, quietLog())
		if tc.want != "" {
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("%s: %v, want %q", name, err, tc.want)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if !f.Certified() {
			t.Errorf("%s: connections without encryption are accepted", name)
		}
		if n := f.Notices(); len(n) != 1 || !strings.Contains(n[0], "connections with the ") {
			t.Errorf("%s: %q", name, n)
		}
	}
}

// After an authority was replaced, connections with its certificates are closed at once.
func TestRemovedAuthorityEndsConnections(t *testing.T) {
	old, current := newTestCA(t), newTestCA(t)
	one, two := old.files("n1"), old.files("n2")
	m := pair(t, Settings{Method: Method{Files: one}}, Settings{Method: Method{Files: two}})
	c, err := m[1].Dial(t.Context(), (&net.Dialer{}).DialContext, m[0].addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := io.ReadFull(c, make([]byte, len("hello n2."))); err != nil {
		t.Fatal(err)
	}

	renewed := current.files("n1")
	for from, to := range map[string]string{renewed.CA: one.CA, renewed.Cert: one.Cert, renewed.Key: one.Key} {
		raw, err := os.ReadFile(from)
		if err == nil {
			err = os.WriteFile(to, raw, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	source := m[0].rules.Load().current.(*fileSource)
	source.mu.Lock()
	source.next = time.Time{}
	source.mu.Unlock()
	m[0].Notices() // each report calls Notices
	_ = c.SetDeadline(time.Now().Add(5 * time.Second))
	if _, err := c.Read(make([]byte, 1)); os.IsTimeout(err) {
		t.Error("the connection is still open")
	}
}

func TestExpiringCertificateIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := make(lines, 100)
		files := newTestCA(t).filesUntil(time.Now().Add(20*24*time.Hour), "n1")
		f, err := New(Settings{Node: "n1", Members: []Member{{Name: "n1"}}, Method: Method{Files: files}},
			slog.New(slog.NewTextHandler(log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		for range 10 * 24 * 6 { // ten days; in the last four the certificate ends soon
			f.Notices()
			<-time.After(10 * time.Minute)
		}
		if len(log) != 4 {
			t.Errorf("%d lines in the log, want 4", len(log))
		}
		if line := <-log; !strings.Contains(line, "renew it") {
			t.Error(line)
		}
	})
}

// If the disk with the certificates hangs, other nodes must still reach this one, and it must still
// send reports.
func TestCertificatesOnAHungDiskStayInUse(t *testing.T) {
	ca := newTestCA(t)
	files := ca.files("n1")
	m := pair(t, Settings{Method: Method{Files: files}}, Settings{Method: Method{Files: ca.files("n2")}})
	if err := os.Remove(files.Cert); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mkfifo(files.Cert, 0o600); err != nil { // blocks readers until somebody writes
		t.Fatal(err)
	}
	defer func() {
		if w, err := os.OpenFile(files.Cert, os.O_WRONLY|syscall.O_NONBLOCK, 0); err == nil {
			_ = w.Close()
		}
	}()
	source := m[0].rules.Load().current.(*fileSource)
	source.mu.Lock()
	source.next = time.Time{}
	source.mu.Unlock()
	for range 2 {
		if got, err := m[1].hello(t.Context(), m[0]); got != "hello n2." || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	}
	m[0].Notices()
}
