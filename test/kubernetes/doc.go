// Package kubernetes tests the Helm chart. By default it checks only what Helm renders. With the
// build tag "kubernetes", it installs the chart in a real cluster; see docs/internals/testing.md.
package kubernetes
