package model_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

func TestAFailoverNamesWhatAReaderMayHavePublished(t *testing.T) {
	r := model.Recovery{Intent: model.Intent{Kind: model.KindFailover, From: "a:3306"}, To: "b:3306", Outcome: model.Succeeded,
		PromotedWith: gtid.MustParse("0-1-100")}
	if got := r.DescribePublished(); !strings.Contains(got, "beyond 0-1-100") {
		t.Errorf("before the return of the old primary: %q", got)
	}
	extra := gtid.MustParse("0-1-(101..103)")
	r = r.Corrected(model.Comparison{Server: "a:3306", Extra: extra, Unreplicated: extra, IsComplete: true})
	want := "a reader of the binary log of a:3306 may have published 0-1-(101..103), which b:3306 lacks"
	if got := r.DescribePublished(); got != want {
		t.Errorf("after its return: %q", got)
	}
}
