// Command remora is the sidecar and its command line. `remora run` starts the sidecar next to a
// ProxySQL. The other commands send requests to a running sidecar over HTTP, or only read files.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/remora-ha/remora/cli"
)

// version is the version of a release. The build sets it with -ldflags "-X main.version=1.2.3".
var version string

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process immediately
	os.Exit(cli.Run(ctx, version, os.Args[1:]))
}
