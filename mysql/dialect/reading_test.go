package dialect

import (
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// The texts in a reading must not keep the complete answer in memory.
func TestAReadingKeepsNoAnswerInMemory(t *testing.T) {
	// These texts are not parts of an answer, or combine several parts.
	made := map[string]bool{"Flavor": true, "ManagedBy": true, "Filters": true, "BinlogFilters": true,
		"FormerBootID": true, "KeptCommitsOf": true, "Unread": true, "EventsError": true}
	answer := strings.Repeat("x", 4096)
	each := func(v reflect.Value, do func(name string, text reflect.Value)) {
		for _, part := range []reflect.Value{v, v.FieldByName("SemiSync"), v.FieldByName("ReadTo"),
			v.FieldByName("AppliedTo")} {
			if !part.IsValid() {
				continue
			}
			for i := range part.NumField() {
				if f := part.Field(i); f.Type() == reflect.TypeFor[string]() && !made[part.Type().Field(i).Name] {
					do(part.Type().Field(i).Name, f)
				}
			}
		}
	}
	r := &Reading{State: &topology.State{Sources: make([]topology.Source, 1)}, Channels: make([]Channel, 1)}
	for _, s := range []*topology.Source{&r.State.Sources[0], &r.Channels[0].Source} {
		s.IOErrno, s.SQLErrno = 2003, 1594 // their texts are kept
	}
	parts := []reflect.Value{reflect.ValueOf(r.State).Elem(), reflect.ValueOf(&r.State.Sources[0]).Elem(),
		reflect.ValueOf(&r.Channels[0].Source).Elem()}
	for _, v := range parts {
		each(v, func(_ string, text reflect.Value) { text.SetString(answer[100:110]) })
	}
	r.Detach()
	from := uintptr(unsafe.Pointer(unsafe.StringData(answer)))
	for _, v := range parts {
		each(v, func(name string, text reflect.Value) {
			at := uintptr(unsafe.Pointer(unsafe.StringData(text.String())))
			if text.String() != answer[100:110] || (from <= at && at < from+uintptr(len(answer))) {
				t.Errorf("%s of a %s is a part of the answer", name, v.Type())
			}
		})
	}
}

func TestReplicasWithoutAUniqueAddressAreCounted(t *testing.T) {
	rows := sqltext.Result{{"Host": "db2", "Port": "3306"}, {"Host": "db2", "Port": "3306"}, {"Host": "", "Port": "3306"}}
	r := Reading{State: &topology.State{Replicas: attached(rows)}}
	r.addCommon(map[string]sqltext.Result{partReplicas: rows}, nil)
	if st := r.State; len(st.Replicas) != 1 || st.UnnamedReplicas != 2 {
		t.Errorf("the replicas are %v, and %d more", st.Replicas, st.UnnamedReplicas)
	}
}
