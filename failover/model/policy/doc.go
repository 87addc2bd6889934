// Package policy defines the settings of a cluster that determine the decisions of Remora: types,
// defaults and validation.
package policy
