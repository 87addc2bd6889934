// Package routing decides which servers get reads, and finds the first primary of a cluster.
package routing
