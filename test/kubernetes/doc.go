// Package kubernetes tests the Helm chart. By default it checks only what Helm renders. With the
// build tag "kubernetes", it installs the chart in a real cluster; see docs/testing.md.
package kubernetes
