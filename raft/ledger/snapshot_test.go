package ledger

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
)

var update = flag.Bool("update", false, "rewrite golden files")

// The golden file shows the format of the snapshots on disk. If you change the format, increase
// Version. Otherwise older nodes stop with an error.
func TestSnapshotFormat(t *testing.T) {
	bk := succeeded(t)
	bk.must(&RegisterNode{Node: Node{Name: "n1", Raft: "n1:7001", API: "n1:7000", Proxy: true}})
	bk.must(&RegisterNode{Node: Node{Name: "n2", Proxy: true, TTL: 2e9, FenceTime: 5e8, Holds: []string{"main"}}})
	bk.must(&SetDowntime{Cluster: "main",
		Downtime: model.Downtime{Server: c, Until: epochZero.Add(time.Hour), Reason: "disk", By: "ann"}})
	bk.must(&Acknowledge{Cluster: "main", Ack: model.Acknowledgement{By: "ann"}})
	bk.must(&AddToken{Token: Token{Name: "oncall", Role: "operate", Hash: token("").Hash, By: "ann (certificate of n1)",
		Expires: epochZero.Add(time.Hour)}})
	bk.must(&BeginClone{Cluster: "main", Server: a, Cloning: model.Cloning{Donor: c}})
	in := begin("s", model.KindSwitchover, 12)
	in.Intent.From, in.Intent.To = b, c
	bk.must(in)
	got := text(t, bk.s)
	golden := filepath.Join("testdata", "state.golden.json")
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("the snapshot's format has changed (-update rewrites %s):\n%s", golden, diff)
	}
	read, err := Decode(strings.NewReader(got))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(got, text(t, read)); diff != "" {
		t.Errorf("read back:\n%s", diff)
	}
}

func TestASnapshotOfNodesWithoutSettingsIsRead(t *testing.T) {
	s, err := Decode(strings.NewReader(
		`{"version":1,"index":7,"nodes":{"n1":{"name":"n1","proxy":true,"since":"2027-01-08T03:00:00Z"}},"clusters":{}}`))
	if err != nil || !s.Nodes["n1"].Proxy || s.Nodes["n1"].TTL != 0 {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestDecodeRefuses(t *testing.T) {
	for name, tc := range map[string]struct{ document, want string }{
		"a newer version":        {`{"version":4,"index":7,"galaxies":{}}`, "the ledger has format version 4, but this binary supports versions up to 3; the data was written by a newer version of Remora"},
		"no version":             {`{"nodes":{},"clusters":{}}`, "cannot decode the ledger: invalid version 0"},
		"an unknown field":       {`{"version":1,"index":7,"nodes":{},"clusters":{},"galaxies":{}}`, `cannot decode the ledger: json: unknown field "galaxies"`},
		"an incomplete document": {`{"version":1,"ind`, "cannot decode the ledger: unexpected end of JSON input"},
		"no clusters":            {`{"version":1,"index":7,"nodes":{},"clusters":null}`, "cannot decode the ledger: the nodes, specs, clusters and events fields must not be null"},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := Decode(strings.NewReader(tc.document))
			if err == nil || err.Error() != tc.want || s != nil {
				t.Errorf("got %v, %v\nwant %s", s, err, tc.want)
			}
			if errors.Is(err, ErrNewerVersion) != (name == "a newer version") {
				t.Errorf("ErrNewerVersion: %v", err)
			}
		})
	}
}

// A command that nodes cannot decode must not get into the log, because it would stop every node.
func TestEncodeRefusesWhatCannotBeDecoded(t *testing.T) {
	for name, tc := range map[string]struct {
		op   any
		want string
	}{
		"a malformed address": {&Forget{Cluster: "main", Addr: "a; drop table"}, `decode command i: address "a; drop table": "a; drop table" is not a host name or an IP address`},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := command("i", epochZero, tc.op).Encode(); err == nil || err.Error() != tc.want {
				t.Errorf("got %v\nwant %s", err, tc.want)
			}
		})
	}
	if _, err := DecodeCommand([]byte(
		`{"id":"i","at":"2026-03-01T12:00:00Z","forget":{"cluster":"main","addr":"a:1","why":"?"}}`)); err == nil {
		t.Error("an unknown field was skipped")
	}
}

// The old primary can be read after the new route was stored, so a bound can be negative.
func TestTimesInAnUnexpectedOrderDoNotPreventTheEndOfARecovery(t *testing.T) {
	conclude := &Conclude{Steps: []model.StepResult{{Took: -1}}, Lost: []model.LostPart{{Precision: model.LossPossible, Within: -1}}}
	if _, err := command("i", epochZero, conclude).Encode(); err != nil {
		t.Error(err)
	}
}

func TestDecodeRefusesAnInconsistentCluster(t *testing.T) {
	for cluster, want := range map[string]string{
		`"name":"other"`:                              `its name is "other"`,
		`"name":"main","intent":{"id":"x"}`:           "must both be set",
		`"name":"main","recovery":{"steps":[]}`:       "must both be set",
		`"name":"main","servers":["b:3306","a:3306"]`: "its servers are not sorted",
	} {
		_, err := Decode(strings.NewReader(`{"version":1,"index":7,"nodes":{},"clusters":{"main":{` + cluster + `}}}`))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", cluster, err)
		}
	}
}

// JSON can decode some times that it cannot encode. A command with such a time must not prevent
// snapshots.
func TestSnapshotsArePossibleWithAnInvalidTimeZone(t *testing.T) {
	cmd, err := DecodeCommand([]byte(
		`{"id":"i","at":"2026-03-01T12:00:00+24:00","register_node":{"node":{"name":"n","proxy":true,"since":"2026-03-01T12:00:00+24:00"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	s := NewState()
	if res := s.Apply(1, cmd); res.Refused != "" {
		t.Fatal(res.Refused)
	}
	checkWritable(t, s)
}
