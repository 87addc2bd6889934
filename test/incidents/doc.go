// Package incidents replays failures that real deployments have reported, on real servers. Each
// test describes the situation, and fails if Remora makes the same mistake as the reported tool.
//
// These replays need more than the steps of a scenario. The others are files in
// test/explore/scenarios/incidents.
//
// `make test-all` runs the repeatable ones, and `make test-long` runs all of them.
package incidents
