// Package sites asks the fleets of other sites.
package sites
