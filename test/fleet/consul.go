package fleet

import (
	"context"
	"os"

	"github.com/remora-ha/remora/test/lab"
)

// startConsuls starts one Consul server for each node.
func (f *Fleet) startConsuls(ctx context.Context) error {
	binary, err := lab.ConsulBinary(ctx, os.Stderr)
	if err != nil {
		return err
	}
	f.Consuls, err = f.Lab.ConsulServers(ctx, binary, f.opts.Nodes)
	return err
}
