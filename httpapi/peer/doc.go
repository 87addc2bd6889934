// Package peer contains the messages between sidecars, and the client that sends them.
package peer
