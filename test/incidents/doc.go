// Package incidents replays failures that real deployments have reported, on real servers. Each
// test describes the situation, and fails if Remora makes the same mistake as the reported tool.
//
// These replays need more than the steps of a scenario. The others are files in
// test/explore/scenarios/incidents.
//
// `make test` runs the short ones, `make incidents` runs all of them on MariaDB and MySQL.
package incidents
