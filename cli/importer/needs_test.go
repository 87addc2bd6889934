package importer

import (
	"strings"
	"testing"
)

func TestASettingIsNotConvertedIfItLosesItsEffect(t *testing.T) {
	const aliases = `"DetectClusterAliasQuery": "select 1"`
	for _, c := range []struct {
		setting, other string
		alone, with    Kind
	}{
		{`"PreventCrossDataCenterMasterFailover": true`, `"DetectDataCenterQuery": "select 1"`, Unsupported, Converted},
		{`"PreventCrossDataCenterMasterFailover": true`, `"DataCenterPattern": "[.](.*)"`, Unsupported, Unsupported},
		{`"PreventCrossRegionMasterFailover": true`, `"DetectRegionQuery": "select 1"`, Unsupported, Converted},
		{`"PreventCrossRegionMasterFailover": true`, `"DetectRegionQuery": "call r()"`, Unsupported, Unsupported},
		{`"FailMasterPromotionOnLagMinutes": 1`, `"ReplicationLagQuery": "call lag()"`, Converted, Unsupported},
		{`"FailMasterPromotionOnLagMinutes": 1`, `"SlaveLagQuery": "select 1"`, Converted, Converted},
		{`"ReasonableReplicationLagSeconds": 5`, `"FailMasterPromotionOnLagMinutes": 1`, Converted, Unsupported},
		{`"RecoveryPeriodBlockMinutes": 5`, `"RecoveryPeriodBlockSeconds": 1`, Converted, Unnecessary},
		{`"RecoverMasterClusterFilters": ["*"]`, `"RecoveryIgnoreHostnameFilters": ["a"]`, Converted, Unsupported},
		{`"RecoverMasterClusterFilters": ["billing"]`, aliases, Converted, Unsupported},
		{`"RecoverMasterClusterFilters": ["shop"]`, aliases, Converted, Converted},
		{`"RecoverIntermediateMasterClusterFilters": ["alias=billing"]`, aliases, Unsupported, Unsupported},
		{`"PostFailoverProcesses": ["dns {failureClusterDomain}"]`, `"DetectClusterDomainQuery": "select 1"`, Converted, Unsupported},
		{`"PostFailoverProcesses": ["dns $ORC_SUCCESSOR_ALIAS"]`, `"DetectInstanceAliasQuery": "call a()"`, Converted, Unsupported},
		{`"PostFailoverProcesses": ["dns {failureClusterAlias} ${ZONE}"]`, aliases, Converted, Unsupported},
		{`"ConsulAddress": "c:8500"`, aliases, Converted, Unsupported},
		{`"MySQLTopologyUseMixedTLS": true`, `"MySQLTopologySSLCAFile": "/ca.pem"`, Converted, Unsupported},
		{`"MySQLTopologyUser": "a"`, `"MySQLTopologyCredentialsConfigFile": "/my.cnf"`, Converted, Unnecessary},
		{`"MySQLTopologyUser": "${USER}"`, `"Debug": true`, Unsupported, Unsupported},
		{`"AuthenticationMethod": "multi"`, `"HTTPAuthUser": "a"`, Unsupported, Unsupported},
		{`"RaftBind": "c"`, `"RaftEnabled": true, "RaftNodes": ["a", "b"]`, Unnecessary, Unsupported},
	} {
		for text, want := range map[string]Kind{c.setting: c.alone, c.setting + ", " + c.other: c.with} {
			res, err := Convert("o.json", []byte("{"+text+"}"), files)
			if err != nil || res.Settings[0].Kind != want {
				t.Errorf("%s: got %+v, %v; want %s", text, res.Settings, err, want)
			}
		}
	}
}

func TestALostRuleAgainstOtherDataCentersGivesAWarning(t *testing.T) {
	res, err := Convert("o.json", []byte(`{"PreventCrossDataCenterMasterFailover": true, "DataCenterPattern": "(.*)"}`), files)
	if err != nil || !strings.Contains(strings.Join(res.Warnings, "\n"), "can promote a server in another data center") ||
		!strings.Contains(string(res.YAML), "cross: forbid") {
		t.Errorf("%q, %v\n%s", res.Warnings, err, res.YAML)
	}
}
