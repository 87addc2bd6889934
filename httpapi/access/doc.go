// Package access decides who may communicate with a sidecar.
//
// Sidecars authenticate each other with mutual TLS. The keys are derived from a fleet secret that
// every node knows, or come from the operator's own certificates. Users authenticate with API
// tokens.
package access
