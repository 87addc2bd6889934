package topology

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/xslices"
)

var update = flag.Bool("update", false, "rewrite the golden trees")

// chart creates a snapshot from words such as "b<a", which means that b replicates from a. The
// first server is the routed writer.
func chart(text string) *Snapshot {
	s := &Snapshot{Cluster: "main", TakenAt: noon}
	for n, word := range strings.Fields(text) {
		name, source, isReplica := strings.Cut(word, "<")
		st := &State{Flavor: "mariadb", Version: "10.11.6", LogBin: true, LogReplicaUpdates: true, BinlogFormat: "ROW",
			GTIDMode: "ON", Executed: gtid.MustParse("0-1-100"), ReadOnly: n > 0}
		if isReplica {
			lag := Duration(0)
			st.Sources = []Source{{Addr: Addr(source + ":3306"), IO: ThreadYes, SQL: ThreadYes, GTID: true, Lag: &lag}}
		}
		s.Servers = append(s.Servers, Server{Addr: Addr(name + ":3306"), Reach: Up, State: st})
	}
	s.Route.Writer = s.Servers[0].Addr
	*s = s.Sorted()
	return s
}

func (s *Snapshot) with(name string, change func(*Server)) *Snapshot {
	change(s.Server(Addr(name + ":3306")))
	return s
}

func TestTrees(t *testing.T) {
	cases := map[string]*Snapshot{
		"chain":   chart("a b<a c<b d<c e<a"),
		"ring":    chart("b<a a<b c<a d<b"),
		"orphans": chart("b a<b z c<b"),
		"unknown": chart("a b<a c<elsewhere d<c"),
		"states": chart("a b<a c<a db-with-a-long-name<a e<a f<a").
			with("b", func(i *Server) { i.State.Sources[0].SQL, i.State.Sources[0].Lag = ThreadNo, nil }).
			with("c", func(i *Server) { i.Reach = Down }).
			with("db-with-a-long-name", func(i *Server) {
				i.State.SemiSync.ReplicaEnabled = true
				lag := Duration(90 * time.Second)
				i.State.Sources[0].Lag = &lag
			}).
			with("a", func(i *Server) { i.State.SemiSync = SemiSync{SourceEnabled: true, WaitCount: 1} }).
			with("e", func(i *Server) { i.State.LogBin = false }).
			with("f", func(i *Server) { i.State, i.Reach = nil, Unclear }),
	}
	for name, s := range cases {
		t.Run(name, func(t *testing.T) {
			got := xslices.Join(Lines(s), "", func(line string) string { return line + "\n" })
			file := filepath.Join("testdata", "tree-"+name+".golden")
			if *update {
				if err := os.MkdirAll("testdata", 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// The test uses random sources, so that there are chains, rings, rings with replicas and unknown
// sources.
func TestEveryServerAppearsOnce(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e", "f"}
	rapid.Check(t, func(t *rapid.T) {
		var words []string
		for _, n := range names {
			source := rapid.SampledFrom([]string{"", "a", "b", "c", "d", "e", "f", "x"}).Draw(t, n)
			if source != "" && source != n {
				n += "<" + source
			}
			words = append(words, n)
		}
		s := chart(strings.Join(words, " "))
		s.Route.Writer = Addr(rapid.SampledFrom(names).Draw(t, "writer") + ":3306")
		var seen []Addr
		for _, root := range Tree(s) {
			root.Depth(func(n *Node, _ int) {
				if n.Server != nil {
					seen = append(seen, n.Addr)
				}
			})
		}
		slices.Sort(seen)
		if len(seen) != len(names) || len(slices.Compact(seen)) != len(names) {
			t.Fatalf("%v: drawn are %v", words, seen)
		}
	})
}

func TestResolve(t *testing.T) {
	s := chart("a b<alias c<b").with("a", func(i *Server) { i.State.ReportedAs = "alias:3306" })
	if got := s.SourceOf("b:3306"); got != "a:3306" {
		t.Errorf("the source of b is %s", got)
	}
	if s.ChannelTo(s.Server("b:3306"), "a:3306") == nil || s.ChannelTo(s.Server("c:3306"), "a:3306") != nil {
		t.Error("channels lead elsewhere")
	}
	if s.RootOf("c:3306") != "a:3306" {
		t.Error("a is the root of c")
	}
}
