// Package model checks the protocol of leases and fences with the model checker Spin. The models
// are the .pml files, and docs/internals/model.md explains them.
package model
