package reason

import "testing"

func TestAReasonExistsWhateverItsTextIs(t *testing.T) {
	if New("") == nil || If(true, "") == nil || Join([]string{""}, ", ") == nil {
		t.Error("a reason without a text is nil")
	}
	for _, none := range []*Reason{If(false, "text"), Join(nil, ", "), Reported("")} {
		if none != nil || none.String() != "" {
			t.Errorf("got %q, want no reason", none)
		}
	}
}
