package ledger

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/internal/xslices"
)

// Feature is something that stores what the previous release cannot read. So it is off until an
// operator has upgraded the fleet.
type Feature struct {
	// Name is the value of the tag `feature` on each field that it adds to a command.
	Name string
	// Title names it in the status and in a refusal.
	Title string
	// Format is the first format that has it.
	Format int
	// IsRequested is true if a person asks for it, as with a key of the policy. Such a request is
	// refused while the feature is off. Otherwise the command is committed without these parts.
	IsRequested bool
	// Values are those that it adds to stored enumerations. No code may use them while it is off.
	Values []string
}

// Features are those of all formats after the first.
var Features = []Feature{
	{Name: "saved_reasons", Title: "the reasons in the list of saved transactions", Format: 2},
	{Name: FeatureReplicationTLS, Title: "the record of each server's TLS options", Format: 2},
	{Name: keptSettings, Title: "settings that Remora keeps after a restart", Format: 2},
	{Name: "exceptions", Title: "`exceptions` in the policy", Format: 2, IsRequested: true},
	{Name: FeatureTrust, Title: "trusting a new server with a command", Format: 2, IsRequested: true},
	{Name: FeatureDoubts, Title: "doubts about the data of replicas", Format: 2},
	{Name: "optional_tables", Title: "the policy key optional_tables", Format: 2, IsRequested: true},
	{Name: "awaits_checks", Title: "the management of new clusters without `remora cluster manage`", Format: 2},
	{Name: "risks", Title: "the record of unmet conditions", Format: 3},
	{Name: FeatureShutdown, Title: "the fence at the first sign of a shutdown of MySQL", Format: 3},
	{Name: "revert_records", Title: "the records that complete an interrupted revert and reserve its GTIDs", Format: 3},
	{Name: FeatureLonePrimary, Title: "the record of a lone primary, without which `degrade` keeps no guarantee, " +
		"and `async` leaves semi-sync on", Format: 3, Values: []string{string(model.ProveWait), string(event.SemiSyncChanged)}},
	{Name: FeatureColumnDoubts, Title: "the doubt about a replica that has lacked a column", Format: 3,
		Values: []string{string(model.DoubtColumnsMissing)}},
	{Name: featureFullAudit, Title: "the reasons and the results of operations in the audit log", Format: 3},
}

const featureFullAudit = "full_audit"

// FeatureReplicationTLS names the feature that keeps the TLS options of a promoted replica.
const FeatureReplicationTLS = "replication_tls"

// FeaturesOff returns the features that need a newer format than a fleet has.
func FeaturesOff(format int) []Feature {
	return xslices.Filter(Features, func(f Feature) bool { return f.Format > format })
}

// Has reports whether the format of the fleet has a feature.
func (s *State) Has(feature string) bool {
	return !slices.ContainsFunc(Features, func(f Feature) bool { return f.Name == feature && f.Format > s.Version })
}

// ErrOldFormat reports that a command was not committed, because the previous release could not
// read it.
var ErrOldFormat = errors.New("upgrade all nodes, then run `remora fleet upgrade`")

// Without returns the command without the fields of some features, so that a failover
// never fails for one of them. The error is an [ErrOldFormat] if a person has asked for such a
// feature, or if nothing would remain of the command.
func (c Command) Without(off []Feature) (Command, error) {
	if len(off) == 0 {
		return c, nil
	}
	o := omitter{off: off}
	c = o.without(reflect.ValueOf(c)).Interface().(Command)
	if _, _, err := c.operation(); len(o.used) == 0 || (err == nil && !o.isRequested) {
		return c, nil
	}
	return Command{}, fmt.Errorf("%s needs a newer data format than the fleet uses; %w",
		strings.Join(o.used, " and "), ErrOldFormat)
}

// omitter removes the fields of features from a value.
type omitter struct {
	off []Feature
	// used are the titles of the features whose fields it has found.
	used        []string
	isRequested bool
}

// omits reports whether a field belongs to one of the features, and notes that feature.
func (o *omitter) omits(field reflect.StructField) bool {
	f, found := xslices.Find(o.off, func(f Feature) bool { return f.Name == field.Tag.Get("feature") })
	if found && !slices.Contains(o.used, f.Title) {
		o.used, o.isRequested = append(o.used, f.Title), o.isRequested || f.IsRequested
	}
	return found
}

// without returns a copy of a value in which the fields of the features are zero.
func (o *omitter) without(v reflect.Value) reflect.Value {
	if v.IsZero() {
		return v
	}
	kept := v
	switch v.Kind() {
	case reflect.Pointer:
		kept = reflect.New(v.Type().Elem())
		kept.Elem().Set(o.without(v.Elem()))
	case reflect.Slice:
		kept = reflect.MakeSlice(v.Type(), 0, v.Len())
		for _, element := range v.Seq2() {
			kept = reflect.Append(kept, o.without(element))
		}
	case reflect.Map:
		kept = reflect.MakeMap(v.Type())
		for key, element := range v.Seq2() {
			kept.SetMapIndex(key, o.without(element))
		}
	case reflect.Struct:
		kept = reflect.New(v.Type()).Elem()
		kept.Set(v)
		for field, value := range kept.Fields() {
			if !field.IsExported() || field.Tag.Get("json") == "-" || value.IsZero() {
				continue
			}
			if o.omits(field) {
				value.SetZero()
			} else {
				value.Set(o.without(value))
			}
		}
	}
	return kept
}
