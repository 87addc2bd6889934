// Package plan computes the steps that remain of the open recovery. The number of the current step
// is stored nowhere: after an interruption, the next leader compares a new snapshot with the
// intent.
package plan
