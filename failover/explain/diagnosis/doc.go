// Package diagnosis says what is wrong with a cluster, and whether clients can write. catalogue.go
// lists all findings.
package diagnosis
