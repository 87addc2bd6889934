package topology

import (
	"reflect"
	"time"
)

// WritableTime changes t so that encoding/json can write it. The package can read some times that
// it cannot write. WritableTime converts those with an offset of 24 hours to UTC. It returns the
// zero time if the year then does not have four digits.
func WritableTime(t time.Time) time.Time {
	for _, t := range []time.Time{t, t.UTC()} {
		if _, err := t.MarshalText(); err == nil {
			return t
		}
	}
	return time.Time{}
}

// MakeTimesWritable applies [WritableTime] to all times in the value to which v points. After that,
// a received document can be written again.
func MakeTimesWritable(v any) { makeTimesWritable(reflect.ValueOf(v)) }

func makeTimesWritable(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			makeTimesWritable(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			if v.Index(i).Kind() == reflect.String {
				return
			}
			makeTimesWritable(v.Index(i))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			changed := reflect.New(v.Type().Elem()).Elem()
			changed.Set(v.MapIndex(key))
			makeTimesWritable(changed)
			v.SetMapIndex(key, changed)
		}
	case reflect.Struct:
		if t, ok := v.Addr().Interface().(*time.Time); ok {
			*t = WritableTime(*t)
			return
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				makeTimesWritable(v.Field(i))
			}
		}
	}
}
