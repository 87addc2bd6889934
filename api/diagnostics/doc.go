// Package diagnostics contains the types of the report of `remora doctor`, and the fixes that it
// may apply.
package diagnostics
