// Package decision decides whether a recovery starts. [Examine] combines the results of all
// decision packages.
package decision
