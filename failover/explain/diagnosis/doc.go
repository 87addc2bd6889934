// Package diagnosis says what is wrong with a cluster, and whether clients can write.
//
// A finding has two parts with the same code. A [Problem] in one of the lists of allProblems has
// its condition and its title. A row in findings.go of package catalogue has its meaning and its
// remedy. Run `make generate` after you have added them.
package diagnosis
