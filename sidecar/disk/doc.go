// Package disk stores the documents of a node, and tests its disk.
package disk
