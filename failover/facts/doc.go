// Package facts interprets a case: which server is the primary, which servers are dead, how far
// each replica is behind. The other decision packages share these definitions.
package facts
