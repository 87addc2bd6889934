package advice

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func TestActionsAreMergedAndTheSafeOnesComeFirst(t *testing.T) {
	for name, tt := range map[string]struct {
		proposed []Action
		want     string
	}{
		"equal actions":       {[]Action{Clone.On("a:1"), Clone.On("a:1")}, "clone a:1"},
		"one action for many": {[]Action{StartSidecar.At("s1"), StartSidecar.At("s2")}, "start_sidecar s1 s2"},
		"force is not needed": {[]Action{ForceWritable.On("a:1"), SetWritable.On("a:1")}, "set_writable a:1"},
		"ordered by cost": {
			[]Action{ForceWritable.On("a:1"), Clone.On("b:1"), StartServer.On("c:1")},
			"start_server c:1, clone b:1, force_writable a:1",
		},
	} {
		if got := xslices.Join(Sort(tt.proposed), ", ", Action.String); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestAStatementRunsOnEachServer(t *testing.T) {
	action := StartReplication.On("a:1", "b:2").Running("START REPLICA")
	const want = "mariadb -h a -P 1 -e 'START REPLICA' && mariadb -h b -P 2 -e 'START REPLICA'"
	if got := Describe("main", "mariadb", action)[0].Command; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACommandFitsThePlaceOfItsNode(t *testing.T) {
	pods := map[string]topology.Pod{"v0": "db/v0", "p.0a1b2c": "shop/p", "bad.0a1b2c": "a/b; reboot"}
	for _, c := range []struct {
		action Action
		want   string
	}{
		{CheckSidecar.At("host"), "ssh host systemctl status remora"},
		{CheckSidecar.At("web.0a1b2c"), ""},
		{CheckSidecar.At("v0", "host"), "kubectl describe pod v0 -n db && ssh host systemctl status remora"},
		{RestartProxy.At("p.0a1b2c"), "kubectl delete pod -n shop -l remora-agent --field-selector metadata.name=p"},
		{RestartProxy.At("bad.0a1b2c"), ""},
		{RecoverFleet.At("v0"), ""},
		{ConfirmFenced.At("p.0a1b2c"), "remora node confirm-fenced p.0a1b2c"},
	} {
		if got := DescribeIn(pods, "main", "", c.action)[0].Command; got != c.want {
			t.Errorf("%s: got %q, want %q", c.action, got, c.want)
		}
	}
}
