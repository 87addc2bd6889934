package scale

import (
	"context"
	"errors"

	"github.com/remora-ha/remora/test/endpoints"
	"github.com/remora-ha/remora/test/lab"
)

// Use starts a fleet with proxies, calls do with its URLs and its servers, and stops it.
func Use(ctx context.Context, l *lab.Lab, opts Options, do func(urls []string, db *endpoints.Fleet)) (err error) {
	in, err := start(ctx, l, opts.withDefaults(100, 0), true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.close()) }()
	do(in.urls, in.db)
	return nil
}
