// Package checkup collects the facts that package doctor judges, from servers, proxies and nodes.
package checkup
