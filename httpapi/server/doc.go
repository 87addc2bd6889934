// Package server serves the HTTP API and the web UI. It authenticates requests, and forwards
// to the leader those that only the leader can answer.
package server
