package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func TestWhatEndsADoubt(t *testing.T) {
	doubts := model.Doubts{{Kind: model.DoubtDataError}}
	fromA, fromC := &BeginClone{Cluster: "main", Server: b, Cloning: model.Cloning{Donor: a}},
		&BeginClone{Cluster: "main", Server: b, Cloning: model.Cloning{Donor: c}}
	end := &EndClone{Cluster: "main", Server: b}
	for name, tt := range map[string]struct {
		commands []any
		remains  bool
	}{
		"a confirmation":               {[]any{&ConfirmData{Cluster: "main", Server: b}}, false},
		"that of another server":       {[]any{&ConfirmData{Cluster: "main", Server: c}}, true},
		"a restore":                    {[]any{end}, false},
		"a clone":                      {[]any{fromA, end}, false},
		"a clone of a doubted server":  {[]any{fromC, end}, true},
		"a clone that changed nothing": {[]any{fromA, &EndClone{Cluster: "main", Server: b, Unchanged: true}}, true},
	} {
		bk := routed(t)
		bk.must(&UpdateRecords{Cluster: "main", Records: []model.Record{{Addr: b, Doubts: doubts}, {Addr: c, Doubts: doubts}}})
		for _, command := range tt.commands {
			bk.must(command)
		}
		if got := bk.main().Records.Of(b).Doubts; (len(got) > 0) != tt.remains {
			t.Errorf("after %s, the doubts are %v", name, got)
		}
	}
}
