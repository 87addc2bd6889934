// Package applications runs real client libraries through switchovers and failures of the primary.
// It compares the results that the clients received with the data on the servers.
package applications
