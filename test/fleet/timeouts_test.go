package fleet_test

import (
	"os"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/test/suite"
)

type section = map[string]any

// extendTimeouts edits a configuration that package fleet has not written, so that a stall of a
// second causes no election and no fence. The long tests keep the defaults.
func extendTimeouts(t *testing.T, file string) {
	t.Helper()
	if suite.IsLong() {
		return
	}
	text, err := os.ReadFile(file)
	must(t, err)
	var config section
	must(t, yaml.Unmarshal(text, &config))
	merge(config, section{"lease": section{"ttl": "5s", "fence_time": "2s"}})
	if config["proxysql"] != nil {
		merge(config, section{"proxysql": section{"timeout": "3s"}})
	}
	if config["role"] != "agent" {
		merge(config, section{"raft": section{"election_timeout": "2s"}})
	}
	if config["clusters"] != nil {
		merge(config, section{"policy": section{
			"detection":  section{"timeout": "2s", "max_age": "3s"},
			"switchover": section{"max_lag": "5s", "grace_period": "5s"},
		}})
	}
	text, err = yaml.Marshal(config)
	must(t, err)
	must(t, os.WriteFile(file, text, 0o600))
}

func merge(into, from section) {
	for key, value := range from {
		if existing, isSection := into[key].(section); isSection {
			merge(existing, value.(section))
			continue
		}
		into[key] = value
	}
}
