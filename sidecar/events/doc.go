// Package events records what the leader notices, and sends all events to webhooks.
//
// The ledger itself creates most events when it applies a command, see [ledger.Events]. The
// [Recorder] adds findings that appear or clear, and actions that change nothing else in the
// ledger.
package events
