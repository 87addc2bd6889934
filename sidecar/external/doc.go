// Package external declares what a node needs from outside its process.
package external
