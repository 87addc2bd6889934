// Package setup creates the files of a new node from an existing cluster and its ProxySQL. It is
// the implementation of `remora init`.
//
// [Discover] only reads. [NewFleet] and [Files.ForNode] compute the files, and [Files.Write]
// creates all of them or none.
package setup
