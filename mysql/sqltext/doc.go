// Package sqltext contains statements and results as text, and writes literals and identifiers.
package sqltext
