package dial

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestASlowNameServerDelaysOnlyTheFirstLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		next := make(chan func() ([]string, error), 1)
		r := &resolver{lookUp: func(context.Context, string) ([]string, error) { return (<-next)() }}
		a, b := []string{"10.0.0.1"}, []string{"10.0.0.2"}
		for _, step := range []struct {
			name         string
			delay, took  time.Duration
			answer, want []string
			failure      error
		}{
			{"the first lookup", 5 * time.Second, 5 * time.Second, a, a, nil},
			{"a slow lookup", 5 * time.Second, lookupPatience, a, a, nil},
			{"a new address", 0, 0, b, b, nil},
			{"no name server", 0, 0, nil, b, &net.DNSError{IsTimeout: true}},
			{"a name that was removed", 0, 0, nil, nil, &net.DNSError{IsNotFound: true}},
		} {
			next <- func() ([]string, error) {
				<-time.After(step.delay)
				return step.answer, step.failure
			}
			began := time.Now()
			got, err := r.resolve(t.Context(), "db1")
			if took := time.Since(began); !slices.Equal(got, step.want) || took != step.took || (err == nil) != (got != nil) {
				t.Errorf("%s: %v, %v after %s", step.name, got, err, took)
			}
			<-time.After(lookupLimit)
		}
	})
}

func TestAConnectionNoticesThatItsNameHasMoved(t *testing.T) {
	peer := &net.TCPAddr{IP: net.ParseIP("10.0.0.1"), Port: 3306}
	for name, tt := range map[string]struct {
		answer  []string
		failure error
		want    bool
	}{
		"a new address":           {[]string{"10.0.0.2"}, nil, true},
		"one more address":        {[]string{"2001:db8::1", "10.0.0.1"}, nil, false},
		"no name server":          {nil, &net.DNSError{IsTimeout: true}, false},
		"a name that was removed": {nil, &net.DNSError{IsNotFound: true}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &resolver{lookUp: func(context.Context, string) ([]string, error) { return []string{"10.0.0.1"}, nil }}
			if _, err := r.resolve(t.Context(), "db1"); err != nil {
				t.Fatal(err)
			}
			r.lookUp = func(context.Context, string) ([]string, error) { return tt.answer, tt.failure }
			<-time.After(lookupAgain)
			r.hasMoved("db1:3306", peer) // starts the lookup
			synctest.Wait()
			if got := r.hasMoved("db1:3306", peer); got != tt.want {
				t.Errorf("%s: got %t", name, got)
			}
		})
	}
}

func TestALookupWithoutAPromptAnswerIsReported(t *testing.T) {
	for name, tt := range map[string]struct {
		delay   time.Duration
		failure error
		want    bool
	}{
		"an answer":               {0, nil, false},
		"a name that was removed": {0, &net.DNSError{IsNotFound: true}, false},
		"a refusal":               {0, &net.DNSError{}, true},
		"a slow answer":           {slowLookup, nil, true},
		"no answer yet":           {lookupLimit, nil, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &resolver{lookUp: func(context.Context, string) ([]string, error) {
				<-time.After(tt.delay)
				return []string{"10.0.0.1"}, tt.failure
			}}
			go func() { _, _ = r.resolve(t.Context(), "db1") }()
			<-time.After(2 * slowLookup)
			if got := r.lacksDNS("db1"); got != tt.want {
				t.Errorf("%s: got %t", name, got)
			}
			<-time.After(2 * lookupLimit)
			if r.lacksDNS("db1") {
				t.Errorf("%s: an old lookup still counts", name)
			}
		})
	}
}
