package access

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// expiresSoon is how long before the end of a certificate Notices asks for its renewal.
	expiresSoon = 14 * 24 * time.Hour
	// quiet is how long repeated failures are counted instead of logged.
	quiet = 5 * time.Second
	// remindEvery is the interval at which the log warns that a certificate ends.
	remindEvery = 24 * time.Hour
)

// usesOld counts a connection that uses the old method until release is called; the member is "" if
// unknown.
func (f *Fleet) usesOld(member string) (release func()) {
	member = cmp.Or(member, "unknown clients")
	f.mu.Lock()
	defer f.mu.Unlock()
	f.oldUse[member]++
	return sync.OnceFunc(func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.oldUse[member]--
		if f.oldUse[member] == 0 {
			delete(f.oldUse, member)
		}
	})
}

// memberOn returns the member on a host; "": there is none, or more than one.
func (r *rules) memberOn(addr net.Addr) string {
	host, _, _ := net.SplitHostPort(addr.String())
	name := ""
	for _, m := range r.Members {
		if slices.Contains(m.hosts(), host) {
			if name != "" {
				return ""
			}
			name = m.Name
		}
	}
	return name
}

// Notices returns what an operator must do: complete a change of the method, or renew a
// certificate.
func (f *Fleet) Notices() []string {
	r := f.rules.Load()
	var list []string
	if r.Old != nil {
		list = append(list, f.changing(r))
	}
	if files, ok := r.current.(*fileSource); ok {
		if err := files.trouble(); err != nil {
			list = append(list, fmt.Sprintf(
				"cannot load the new certificates (%v); this sidecar cannot restart until you fix the "+
					"certificate files", err))
		}
	}
	list = append(list, f.refusals()...)
	if r.current != nil {
		if end := r.current.credentials().notAfter; !end.IsZero() && time.Until(end) < expiresSoon {
			expires := "expires"
			if time.Until(end) < 0 {
				expires = "expired"
			}
			notice := fmt.Sprintf("the certificate %s %s at %s; renew it", r.Method.Files.Cert, expires,
				end.UTC().Format(time.DateTime+" MST"))
			list = append(list, notice)
			f.remind(notice)
		}
	}
	return list
}

// recent is how long a refused member is reported.
const recent = time.Minute

// refusal contains why a member could not authenticate.
type refusal struct {
	at  time.Time
	why string
}

// refused records why a member could not authenticate; nil: it has authenticated.
func (f *Fleet) refused(member string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		delete(f.refusal, member)
	} else if member != "" {
		f.refusal[member] = refusal{time.Now(), err.Error()}
	}
}

// refusals describes the members that could not authenticate.
func (f *Fleet) refusals() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	var list []string
	for _, member := range slices.Sorted(maps.Keys(f.refusal)) {
		if r := f.refusal[member]; time.Since(r.at) < recent {
			list = append(list, fmt.Sprintf("authentication between this node and %s failed: %s", member, r.why))
		}
	}
	return list
}

// remind logs that a certificate expires, for operators who do not read the status. After the
// certificates have expired, a fleet works only until the first connection breaks. Then it stops
// routing writes.
func (f *Fleet) remind(notice string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := time.Now(); now.Sub(f.reminded) >= remindEvery {
		f.reminded = now
		f.log.Warn("certificate expires soon", "notice", notice)
	}
}

// changing describes the progress of the change to a new method.
func (f *Fleet) changing(r *rules) string {
	what, until := "connections without encryption", r.Until.UTC().Format(time.DateTime+" MST")
	switch {
	case r.old != nil:
		what = "connections with the " + r.old.credentials().what
	case !r.Old.none():
		what = "connections with the old credentials"
	}
	if !r.acceptsOld() {
		return fmt.Sprintf("accept_old expired at %s, so %s are refused; remove accept_old from the configuration", until,
			what)
	}
	f.mu.Lock()
	users := slices.Sorted(maps.Keys(f.oldUse))
	f.mu.Unlock()
	use := "no node currently uses such connections"
	if len(users) > 0 {
		use = "such connections are still used by " + strings.Join(users, ", ")
	}
	return fmt.Sprintf("accept_old allows %s until %s (%s)", what, until, use)
}

// rateLimited logs a failure that may repeat thousands of times per second.
type rateLimited struct {
	mu   sync.Mutex
	next time.Time
	held int
}

func (o *rateLimited) warn(log *slog.Logger, msg string, args ...any) {
	o.mu.Lock()
	now := time.Now()
	if now.Before(o.next) {
		o.held++
		o.mu.Unlock()
		return
	}
	held := o.held
	o.held, o.next = 0, now.Add(quiet)
	o.mu.Unlock()
	if held > 0 {
		args = append(args, "repeated", held)
	}
	log.Warn(msg, args...)
}
