package server

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
)

// none is the request type of a route without a body.
type none struct{}

// handle reads the request body into an In, calls do, and sends its result as JSON. A nil result
// gives status 204.
func handle[In any](s *server, do func(*http.Request, In) (any, error)) http.HandlerFunc {
	return s.handleAs(reflect.TypeFor[In](), func(r *http.Request, in any) (any, error) { return do(r, in.(In)) })
}

// handleAs is [handle] for the type of a body; nil: none.
func (s *server) handleAs(body reflect.Type, do func(*http.Request, any) (any, error)) http.HandlerFunc {
	body = cmp.Or(body, reflect.TypeFor[none]())
	return func(w http.ResponseWriter, r *http.Request) {
		in := reflect.New(body).Interface()
		if _, empty := in.(*none); !empty {
			if err := decode(r.Body, !isInternal(s.needs[r.Pattern]), in); err != nil {
				s.fail(w, r, fmt.Errorf("%w: invalid JSON body for %s %s: %w", api.ErrBadInput, r.Method, r.URL.Path, err))
				return
			}
			if err := checkBody(in, isInternal(s.needs[r.Pattern])); err != nil {
				s.fail(w, r, err)
				return
			}
		}
		s.record(r, in)
		out, err := s.runPlanned(w, r, in, do)
		switch st, isStatus := out.(api.Status); {
		case err != nil:
			s.fail(w, r, err)
		case out == nil:
			w.WriteHeader(http.StatusNoContent)
		case isStatus:
			s.stream(w, st)
		case isInternal(s.needs[r.Pattern]):
			s.write(w, http.StatusOK, out)
		default:
			s.writeToUser(w, http.StatusOK, out)
		}
	}
}

// fieldOf returns a field of the request to which in points; nil if it has none of that type.
func fieldOf[T any](in any, name string) *T {
	field := reflect.ValueOf(in).Elem().FieldByName(name)
	if !field.IsValid() {
		return nil
	}
	value, _ := field.Addr().Interface().(*T)
	return value
}

// record writes the name of the caller into the request, and logs requests that change something.
func (s *server) record(r *http.Request, in any) {
	by := cmp.Or(fieldOf[string](in, "By"), new(string))
	*by = callerOf(r).sign(*by)
	need := s.needs[r.Pattern]
	if r.Method != http.MethodGet && r.Method != http.MethodHead && !isInternal(need) && need != access.Site {
		s.log.Info("operator request", "method", r.Method, "path", fmt.Sprintf("%.200s", r.URL.Path), "by", *by, "address",
			r.RemoteAddr, "forwarded_by", s.forwardedBy(r))
	}
}

// decode reads exactly one JSON value. Requests of users are strict, because a misspelled "dry_run"
// must not start a switchover. Sidecars may have another version, and send unknown fields.
func decode(body io.Reader, isStrict bool, in any) error {
	dec := json.NewDecoder(body)
	if isStrict {
		dec.DisallowUnknownFields()
	}
	switch err := dec.Decode(in); {
	case errors.Is(err, io.EOF):
		return errors.New("it is empty")
	case err != nil:
		return shortened(err)
	}
	var tooLarge *http.MaxBytesError
	if _, err := dec.Token(); errors.As(err, &tooLarge) {
		return err
	} else if !errors.Is(err, io.EOF) {
		return errors.New("something follows it")
	}
	if !isStrict {
		return nil
	}
	// Go reads some times that it cannot write to the ledger, such as those with the offset +24:00.
	_, err := json.Marshal(in)
	return err
}
