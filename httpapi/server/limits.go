package server

import (
	"cmp"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/orchestrator"
)

const (
	// maxEntries limits a list or a map in a request, unless entryLimits has its field.
	maxEntries = 20_000
	// maxLongText limits an SQL statement of a policy, and the certificates of another site, in bytes.
	maxLongText = 64 << 10
	// maxConfirmed limits the rules that a forced recovery confirms.
	maxConfirmed = 200
)

// textLimits are the fields whose texts have another limit than [api.MaxText], by JSON name. The
// limit of an object applies to all of its fields.
var textLimits = map[string]int{"queries": maxLongText, "lag_query": maxLongText, "ca": maxLongText, "pem": maxLongText}

// entryLimits are the lists and maps that have another limit than maxEntries, by JSON name.
var entryLimits = map[string]int{
	"tags": policy.MaxTags, "untag": policy.MaxTags, "moves": model.MaxMoves, "confirmed": maxConfirmed,
}

// observations are the fields in which sidecars pass on what servers, proxies and the ledger
// contain. A refused report would end the lease of its sender, and with it the writes. So the
// receiver drops unknown servers and clusters, and cuts long messages.
var observations = []string{
	"views", "unchanged", "servers", "proxies", "acknowledged", "holds", "files", "problems", "notices", "login_failures",
}

// textHeaders are the headers whose values can reach a log, an event or an answer.
var textHeaders = []string{forwardedHeader, onBehalfHeader, userHeader, "Last-Event-ID"}

// limited calls next unless the method, the URL or a header of a request is too long.
func limited(next http.Handler, refuse func(http.ResponseWriter, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := checkHead(r); err != nil {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyAfterRefusal)) // as in deny
			refuse(w, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (s *server) refuseLong(w http.ResponseWriter, err error) {
	s.write(w, http.StatusBadRequest, api.ErrorReply{Error: err.Error()})
}

func (s *server) refuseLongForOrchestrator(w http.ResponseWriter, err error) {
	s.write(w, http.StatusBadRequest, orchestrator.ErrorBody(err))
}

func checkHead(r *http.Request) error {
	if err := topology.CheckAddrLength(r.Host); err != nil {
		return fmt.Errorf("%w: the header Host: %w", api.ErrBadInput, err)
	}
	for _, name := range textHeaders {
		if err := api.CheckLength("the header "+name, r.Header.Get(name), api.MaxText); err != nil {
			return err
		}
	}
	return cmp.Or(api.CheckLength("the method", r.Method, api.MaxText), api.CheckURL(r.URL))
}

// checkBody returns [api.ErrBadInput] if a text or a list anywhere in a decoded request is too
// long. It visits all fields, so that a new one has a limit too.
func checkBody(request any, isFromSidecar bool) error {
	return bodyField{textLimit: api.MaxText, isFromSidecar: isFromSidecar}.check(reflect.ValueOf(request))
}

// bodyField is a place in a request.
type bodyField struct {
	name          string // in JSON
	textLimit     int
	isFromSidecar bool
}

func (f bodyField) check(v reflect.Value) error {
	switch v.Kind() {
	case reflect.String:
		return f.checkText(v)
	case reflect.Pointer, reflect.Interface:
		return f.check(v.Elem())
	case reflect.Struct:
		return f.checkObject(v)
	case reflect.Slice, reflect.Map:
		return f.checkEntries(v)
	default:
		return nil
	}
}

func (f bodyField) checkText(v reflect.Value) error {
	if v.Type() != reflect.TypeFor[topology.Addr]() {
		return api.CheckLength(f.name, v.String(), f.textLimit)
	}
	if err := topology.CheckAddrLength(v.String()); err != nil {
		return fmt.Errorf("%w: %s: %w", api.ErrBadInput, f.name, err)
	}
	return nil
}

func (f bodyField) checkObject(v reflect.Value) error {
	for field, value := range v.Fields() {
		inner := f
		inner.name, _, _ = strings.Cut(field.Tag.Get("json"), ",")
		inner.textLimit = cmp.Or(textLimits[inner.name], f.textLimit)
		if !field.IsExported() || (f.isFromSidecar && slices.Contains(observations, inner.name)) {
			continue
		}
		if err := inner.check(value); err != nil {
			return err
		}
	}
	return nil
}

func (f bodyField) checkEntries(v reflect.Value) error {
	limit := cmp.Or(entryLimits[f.name], maxEntries)
	if v.Type().Elem() == reflect.TypeFor[topology.Addr]() {
		limit = topology.MaxAddresses
	}
	if v.Len() > limit {
		return fmt.Errorf("%w: %s has %d entries: the limit is %d", api.ErrBadInput, f.name, v.Len(), limit)
	}
	for key, value := range v.Seq2() { // the key of a list is a number
		if err := cmp.Or(f.check(key), f.check(value)); err != nil {
			return err
		}
	}
	return nil
}

// shortened cuts an error of the JSON decoder, which quotes a wrong name or value in full.
func shortened(err error) error {
	if text := err.Error(); len(text) > api.MaxText {
		return fmt.Errorf("%s; the limit of a name or a text is %d bytes", phrase.Clip(text, 100), api.MaxText)
	}
	return err
}
