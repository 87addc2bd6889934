// Package cli implements the commands of the remora program. A command sends requests with
// [api.Client], and a view function formats the answer. Only `run`, `watchdog`, `render` and the
// online part of `config check` use the packages of the sidecar, and they exist only on Linux.
package cli
