// Package diagnosis says what is wrong with a cluster, and whether clients can write.
//
// A finding is one [Problem] in a list of allProblems, with its condition, its meaning and its
// remedy. If a refusal names the same problem, its rule has these texts; see package catalogue.
package diagnosis
