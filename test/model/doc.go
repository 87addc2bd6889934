// Package model checks the protocol of leases and fences with the model checker Spin. The model is
// protocol.pml, and docs/explanation/model.md explains it.
package model
