package fleet

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/test/lab"
)

// SecondCluster is the alias of the second cluster.
const SecondCluster = "second"

// startSecond starts the second cluster, whose primary replicates from the first one's.
func (f *Fleet) startSecond(ctx context.Context, opts Options) (err error) {
	if opts.Second == nil {
		return nil
	}
	f.Second, err = f.StartDownstreamCluster(ctx, *opts.Second)
	return err
}

// StartDownstreamCluster starts another cluster, whose primary replicates from this one's.
func (f *Fleet) StartDownstreamCluster(ctx context.Context, spec lab.Spec) (*lab.Topology, error) {
	spec.Name = SecondCluster
	if lab.DefaultFlavor() == lab.MariaDB { // the transactions of each cluster are numbered by themselves
		spec.Server.ExtraArgs = append([]string{"--gtid-domain-id=2"}, spec.Server.ExtraArgs...)
	}
	other, err := f.Lab.Topology(ctx, spec)
	if err != nil {
		return nil, fmt.Errorf("start the second cluster: %w", err)
	}
	return other, other.Primary().Replicate(ctx, f.DB.Primary(), 0)
}

// second is the configuration of the second cluster.
func (f *Fleet) second() string {
	if f.Second == nil {
		return ""
	}
	return fmt.Sprintf("  %s:\n    seeds: [%q]\n    hostgroups: {writer: %d, reader: %d}\n"+
		"    policy: {durability: async}\n",
		SecondCluster, f.Second.Primary().Addr, WriterHostgroup+1, ReaderHostgroup+1)
}
