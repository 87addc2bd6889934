// Package report describes a recovery for an incident review, as Markdown or HTML.
package report
