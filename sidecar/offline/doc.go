// Package offline reads and changes a node, its proxy and the servers without a running sidecar.
package offline
