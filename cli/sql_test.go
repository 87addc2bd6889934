package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/cli/tables"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

func TestSQL(t *testing.T) {
	node := leading()
	node.history, node.events = [][]model.Recovery{{failedOver()}}, &ledger.Events{}
	node.status.Clusters[0].Servers[1].Tags = map[string]string{"role": "a,b"}
	c := cli{env: map[string]string{"REMORA_NODES": node.serve(t)}}
	const query = "SELECT server, lag_seconds, alias, value FROM servers JOIN tags USING (cluster, server)"
	c.run(t, "sql", query).want(t, exitOK, "b:3306  0            -      a,b")
	c.run(t, "sql", query, "--csv").want(t, exitOK, "server,lag_seconds,alias,value\nb:3306,0,,\"a,b\"\n")
	c.run(t, "sql", query, "--json").want(t, exitOK, "\"lag_seconds\": 0,\n    \"alias\": null")
	c.run(t, "server", "untag", "main", "b:3306", "rol").want(t, exitError, `has no tag "rol"`)
	c.run(t, "server", "tag", "shop", "b:3306", "role").want(t, exitError, "b:3306 is in cluster main, not in shop")
	c.run(t, "server", "tag", "b:3306", "role").want(t, exitError, "expected CLUSTER HOST:PORT NAME")
	c.run(t, "server", "tag", "main", "b:3306", "c:3306", "role").want(t, exitError, "c:3306 is an address")
	c.run(t, "sql", "SELECT id FROM Recoveries").want(t, exitOK, "main-41")
	c.run(t, "sql", "DELETE FROM servers").want(t, exitError, "readonly")
	c.run(t, "sql", "SELECT nothing FROM tags").want(t, exitError)
	file := filepath.Join(t.TempDir(), "fleet.db")
	c.run(t, "sql", "--output", file).want(t, exitOK)
	c.run(t, "sql", "--output", file).want(t, exitError, "already exists")
	if saved, err := os.ReadFile(file); err != nil || !bytes.Contains(saved, []byte("main-41")) {
		t.Errorf("the file lacks the recovery: %v", err)
	}
	c.run(t, "sql", "ATTACH '"+file+".new' AS other").want(t, exitError, "too many attached databases")
	c.run(t, "sql", "PRAGMA query_only = OFF; VACUUM INTO '"+file+".new'").want(t, exitError)
	c.run(t, "sql", "SELECT '=1+1' AS a, -1 AS b", "--csv").want(t, exitOK, "'=1+1,-1\n")

	raw, err := os.ReadFile("../docs/reference/api.md")
	if err != nil {
		t.Fatal(err)
	}
	_, examples, _ := strings.Cut(string(raw), "```sqlite\n")
	for example := range strings.SplitSeq(strings.TrimSuffix(examples, "```\n"), "\n\n") {
		c.run(t, "sql", example).want(t, exitOK)
	}
	for _, table := range tables.All {
		c.run(t, "sql", "--help").want(t, exitOK, table.Name)
	}
}

// BenchmarkSQL includes the request for the status, and loading the tables.
func BenchmarkSQL(b *testing.B) {
	s := healthyStatus()
	model := s.Clusters[0]
	s.Clusters = nil
	for n := range 3334 {
		c := model
		c.Name, c.Servers = fmt.Sprint("c", n), slices.Clone(c.Servers)
		for k := range c.Servers {
			i := &c.Servers[k]
			i.Addr, i.Source = topology.Addr(c.Name)+i.Addr, topology.Addr(c.Name)+i.Source
			i.Observers, i.Tags = model.Servers[0].Observers, map[string]string{"rack": "r1"}
		}
		s.Clusters = append(s.Clusters, c)
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(s)
	}))
	defer node.Close()
	for b.Loop() {
		var out strings.Builder
		a := newApp()
		a.out, a.defaultConfig = &out, ""
		a.run(b.Context(), []string{"sql", "--node", node.URL, "SELECT count(*) FROM servers r JOIN servers s ON " +
			"s.server = r.source JOIN tags t ON t.server = r.server JOIN clusters c ON c.name = r.cluster"})
		if !strings.Contains(out.String(), "6668") {
			b.Fatal(out.String())
		}
	}
}
