// Package status describes the fleet and its clusters, and streams their changes.
package status
