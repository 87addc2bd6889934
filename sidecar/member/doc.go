// Package member is a voter in its fleet: its configuration, its ports, its copy of the ledger, and
// its term while it is the leader.
package member
