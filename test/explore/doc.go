// Package explore is a black-box test of a whole Remora installation. It generates scenarios from a
// seed, or reads them from files, and runs them on real servers with the remora program.
//
// It uses only what an operator has: SQL, signals, files, the network and the CLI. It imports no
// package of the product, so it can also test older versions.
//
// A [Scenario] is data: an [Environment] and a list of steps. The table in actions.go defines the
// steps. A run records a history of what clients experienced and of what Remora reported. The same
// checks judge every run, and they know nothing about causes: see [Check].
//
// After the last step, a simulated operator waits for writes and follows the printed remedies. Then
// all faults end, the operator waits again, and the data of the servers are compared.
package explore
