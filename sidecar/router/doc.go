// Package router keeps the ProxySQL of a node as the ledger says. It connects the packages lease
// and proxy, for voters and agents.
package router
