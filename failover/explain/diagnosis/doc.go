// Package diagnosis says what is wrong with a cluster, and whether clients can write.
//
// A finding has two parts with the same code. A [Problem] in one of the lists of allProblems has
// its condition and its title. A row in package catalogue has its meaning and its remedy: in
// findings.go, or in shared.go if a check or a rule has the same subject. Then run
// `make generate`.
package diagnosis
