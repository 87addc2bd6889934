// Package greeter lets a voter find, join or start its fleet.
package greeter
