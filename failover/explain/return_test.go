package explain_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheStatusSaysWhenThePrimaryCanReturnToThePreferredServer(t *testing.T) {
	prefer := policy.ServerRule{Promotion: policy.Prefer}
	for name, c := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"no rule":             {scene.Three(), ""},
		"it is the primary":   {scene.Three().Rule("a", prefer).Rule("b", prefer), ""},
		"it has caught up":    {scene.Three().Rule("b", prefer), "To switch to it, run `remora switchover main --to b:3306`"},
		"it is still down":    {scene.Three().Rule("b", prefer).Kill("b"), "When that is solved, run `remora switchover main --to b:3306`"},
		"another one is down": {scene.Three().Rule("b", prefer).Rule("c", prefer).Kill("b"), "--to c:3306"},
	} {
		if got := explain.Examine(c.b.Assessed()).Return; !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q", name, got)
		}
	}
}
