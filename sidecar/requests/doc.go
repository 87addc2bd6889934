// Package requests answers the requests of operators and of other nodes. A file for operators
// begins with its routes. A request that needs the turn or the memory of a cluster is a method of
// its controller in package leader.
package requests
