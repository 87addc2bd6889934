package importer

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fakeserver"
)

// FuzzImport converts random files under a limit on memory. Each file that they name has the same
// random content.
func FuzzImport(f *testing.F) {
	for _, text := range []string{
		"\ufeff{}", `{"MySQLTopologyCredentialsConfigFile": "/my.cnf", "MySQLTopologyPassword": "${A}"}`,
		`{"RaftEnabled": true, "RaftNodes": ["a", "b:1"], "RaftBind": "a", "ConsulAddress": "c:1", "ZkAddress": "z,y"}`,
		`{"PreFailoverProcesses": ["/x {failedHost} '$a' &"], "ProcessesShellCommand": "bash"}`,
		`{"RecoverMasterClusterFilters": ["alias~=^s"], "PromotionIgnoreHostnameFilters": ["^a.*$"]}`,
		`{"AuthenticationMethod": "proxy", "PowerAuthUsers": ["a"], "DetectRegionQuery": "select 1"}`,
		`{"DiscoveryIgnoreHostnameFilters": [` + strings.Repeat(`"a",`, maxListItems-1) + `"a"]}`,
	} {
		f.Add([]byte(text), []byte("[client]\nuser=a\npassword=\"b\""))
	}
	f.Fuzz(func(t *testing.T, raw, named []byte) {
		o := Options{Seeds: files.Seeds, ReadFile: func(string) ([]byte, error) { return named, nil }}
		var res Result
		var err error
		fakeserver.Harmless(t, func() { res, err = Convert("o.json", raw, o) })
		if err != nil {
			if !strings.HasPrefix(err.Error(), "o.json:") {
				t.Fatalf("the error has no position: %v", err)
			}
			return
		}
		if _, err := config.ParseUnchecked("r.yaml", res.YAML); err != nil {
			t.Fatalf("Remora cannot read the result: %v\n%s", err, res.YAML)
		}
	})
}
