// Package scene builds cases for the tests of the packages in failover, and simulates the steps of
// a plan on them:
//
//	b := scene.Primary("a").Replica("b", scene.Lag(3*time.Second)).Kill("a")
//	verdict := explain.Examine(b.Assessed())
//
// The names of servers are letters: "a" is a:3306 with the server_id 1. All run MariaDB in strict
// mode, and have the transactions 0-1-100, which a has written. Three sidecars, s1 to s3, observe
// all servers. Their proxies have the current route with epoch 12.
//
// This package imports the decisions, so their tests use it from a package with the suffix _test.
// A helper that only one package needs belongs to the tests of that package.
package scene
