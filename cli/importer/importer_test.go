package importer

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/sidecar/config"
)

var files = Options{Seeds: []string{"db1:3306", "shop=db7"}, ReadFile: func(name string) ([]byte, error) {
	text, ok := map[string]string{"/my.cnf": "[mysqld]\nuser=mysql\n[client]\npassword=hunter2\nuser = orc\n",
		"/move.sh": "#!/bin/sh\nmysql -e 'UPDATE mysql_servers SET status = 1'"}[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}}

func TestEachSettingIsConvertedOrExplained(t *testing.T) {
	for _, c := range []struct {
		setting string
		kind    Kind
		yaml    string // with single spaces
	}{
		{`"mysqltopologyuser": "orc"`, Converted, "user: orc"},
		{`"MySQLTopologyCredentialsConfigFile": "/my.cnf"`, Converted, "user: orc"},
		{`"MySQLTopologyCredentialsConfigFile": "/gone"`, Unsupported, "user: remora"},
		{`"MySQLTopologyPassword": "hunter2"`, Converted, "password: env: REMORA_MYSQL_PASSWORD"},
		{`"RaftAdvertise": "b", "RaftEnabled": true, "RaftNodes": ["a", "b:10008", "b:1"]`, Converted, "node: node2"},
		{`"RecoverMasterClusterFilters": ["*"]`, Converted, "policy: failover: automatic"},
		{`"RecoverMasterClusterFilters": ["alias=shop"]`, Converted, "shop: seeds: ['db7:3306'] policy: failover: automatic"},
		{`"RecoverMasterClusterFilters": ["_none_"]`, Converted, "policy: failover: manual"},
		{`"RecoveryPeriodBlockSeconds": 5`, Converted, "anti_flap: 5s"},
		{`"PromotionIgnoreHostnameFilters": ["^backup.*\\.org$"]`, Converted, "match: backup*.org promotion: must_not"},
		{`"PromotionIgnoreHostnameFilters": ["(a|b)", "c"]`, Unsupported, "match: '*c*'"},
		{`"DetectDataCenterQuery": "select dc from m;"`, Converted, "data_center: select dc from m "},
		{`"DetectRegionQuery": "call region()"`, Unsupported, ""},
		{`"PostMasterFailoverProcesses": ["page {failedHost}"]`, Converted, "after_switchover: - command: post-master-1"},
		{`"PreFailoverProcesses": ["[[ -e /x ]] -phunter2"]`, Converted, "bash -c '[[ -e /x ]] -phunter2'"},
		{`"PreFailoverProcesses": ["echo {nothing}"]`, Unsupported, ""},
		{`"PreFailoverProcesses": ["a", "a", "a", "a", "a", "a", "a", "a", "a"]`, Unsupported, ""},
		{`"ConsulAclToken": "hunter2", "ConsulAddress": "c:8500"`, Converted, "env: REMORA_CONSUL_TOKEN"},
		{`"ZkAddress": "z1,z2:1"`, Converted, "- z1:2181 - z2:1"},
		{`"AuthenticationMethod": "proxy"`, Converted, "header: X-Forwarded-User"},
		{`"ReadOnly": true`, Converted, "orchestrator: read_only"},
		{`"MySQLOrchestratorPassword": "hunter2"`, Unnecessary, ""},
		{`"AutoPseudoGTID": false`, Unnecessary, ""},
		{`"AutoPseudoGTID": true`, Unsupported, ""},
		{`"OfAPrivateFork": "hunter2"`, Unsupported, ""},
	} {
		res, err := Convert("o.json", []byte("{"+c.setting+"}"), files)
		if err != nil {
			t.Fatalf("%s: %v", c.setting, err)
		}
		printed, _ := json.Marshal(res)
		text := strings.Join(strings.Fields(string(res.YAML)), " ")
		if res.Settings[0].Kind != c.kind || !strings.Contains(text, c.yaml) ||
			strings.Contains(string(printed), "hunter2") ||
			strings.Contains(text, "hunter2") != strings.Contains(c.yaml, "hunter2") {
			t.Errorf("%s:\n%s\n%s", c.setting, printed, text)
		}
		secret := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(secret, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{tokenVariable, "REMORA_MYSQL_PASSWORD", "REMORA_CONSUL_TOKEN"} {
			t.Setenv(name, strings.Repeat("secret", 8))
		}
		if _, err := config.Parse("r.yaml", bytes.Replace(res.YAML, []byte(secretFile), []byte(secret), 1)); err != nil {
			t.Errorf("%s: %v", c.setting, err)
		}
	}
}

func TestHooksThatEditProxySQLDoNotRun(t *testing.T) {
	o := files
	o.Hostgroups = []string{"10/20"}
	res, err := Convert("o.json", []byte(`{"PostFailoverProcesses": ["mysql -P 6032", "sudo /move.sh", "page"]}`), o)
	if text := string(res.YAML); err != nil ||
		strings.Count(strings.Join(res.Warnings, ""), "reconfigure ProxySQL") != 2 ||
		strings.Count(text, "command: post-failover-3") != strings.Count(text, "command: ") {
		t.Errorf("%v %q\n%s", err, res.Warnings, text)
	}
}

func TestErrorsHaveAPositionAndNoValue(t *testing.T) {
	for text, want := range map[string]string{
		"":           "o.json:1:1: invalid JSON",
		"{\x00}\x00": "o.json:1:2: found bytes that are not UTF-8 text",
		"{\"#\": \"\xfc\",\n\"RaftNodes\": [\"hunter2\xfc\"]}":             "o.json:2:14: RaftNodes: found bytes that are not UTF-8 text",
		`{"RaftNodes": [` + strings.Repeat(`"a",`, maxListItems) + `"a"]}`: "o.json:1:15: RaftNodes: expected a shorter list: the limit is 1000",
		"[]": "o.json:1:1: expected a JSON object",
		"{\n  \"MySQLTopologyPassword\": hunter2}": "o.json:2:28: invalid JSON",
		"{\n  \"RaftNodes\": \"hunter2\"}":         "o.json:2:16: RaftNodes: expected a list of strings",
		`{"RecoveryPeriodBlockSeconds": -1}`:       "o.json:1:32: RecoveryPeriodBlockSeconds: expected a non-negative integer",
	} {
		if _, err := Convert("o.json", []byte(text), files); err == nil || !strings.HasPrefix(err.Error(), want) ||
			strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestTheImportDiscoversTheClustersWithTheAccountOfOrchestrator(t *testing.T) {
	o := files
	o.Discover = func(from setup.Source) (*setup.Cluster, error) {
		if from.Server != "db1:3306" || from.Login != (setup.Account{User: "orc", Password: "hunter2"}) {
			return nil, errors.New("access denied")
		}
		return &setup.Cluster{Servers: []*setup.Server{{Addr: "db1:3306"}, {Addr: "db2:3306"}}, UsesSemiSync: true}, nil
	}
	res, err := Convert("o.json", []byte(`{"MySQLTopologyUser": "orc", "MySQLTopologyPassword": "hunter2"}`), o)
	if text := string(res.YAML); err != nil || strings.Count(text, "durability: semi_sync") != 1 ||
		!strings.Contains(text, "db2:3306") || strings.Contains(text, "hunter2") {
		t.Errorf("%s\n%v", text, err)
	}
	if !strings.Contains(strings.Join(res.Warnings, "\n"), "could not read cluster shop (access denied)") {
		t.Errorf("the warnings are %q", res.Warnings)
	}
}
