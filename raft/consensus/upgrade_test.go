package consensus

import (
	"os"
	"testing"
)

// The data_dir is that of a real sidecar of version 1.0 after a switchover, a failover, a new token
// and a pause. Never change it: each later version 1.x must read it.
func TestTheDataOfTheFirstVersionCanBeRead(t *testing.T) {
	path := t.TempDir()
	if err := os.CopyFS(path, os.DirFS("testdata/data_dir-1.0")); err != nil {
		t.Fatal(err)
	}
	dir, err := OpenDir(path, "n0")
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	state, err := dir.State()
	if err != nil {
		t.Fatal(err)
	}
	main := state.Clusters["main"]
	if route := main.Desired(); route.Writer != "10.7.0.10:3306" || route.Epoch != 85 {
		t.Errorf("the route is %+v", route)
	}
	if len(main.Recoveries) != 2 || len(state.Tokens) != 1 {
		t.Errorf("there are %d recoveries and %d tokens", len(main.Recoveries), len(state.Tokens))
	}
}
