package sidecar

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/test/fake"
)

// fullDiskProxy is a proxy that cannot save its configuration while its disk is full.
type fullDiskProxy struct {
	*fake.Proxy
	full *atomic.Bool
}

func (p fullDiskProxy) Save(context.Context, proxysql.Hostgroups) error {
	if p.full.Load() {
		return errors.New("database or disk is full")
	}
	return nil
}

func TestAnUnsavedProxyConfigurationIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		var full atomic.Bool
		full.Store(true)
		f.Ports.Proxy = fullDiskProxy{f.proxy, &full}
		f.build()
		f.start(t)
		f.routed(t)
		told := func() topology.Proxy {
			<-time.After(3 * proxy.CheckInterval)
			synctest.Wait()
			return f.Local.States.All()["main"]
		}
		if p := told(); p.Mode != topology.Open || !strings.Contains(p.Error, "disk is full") {
			t.Errorf("the leader is told %+v", p)
		}
		full.Store(false)
		if p := told(); p.Error != "" {
			t.Errorf("when it can be written the leader is told %q", p.Error)
		}
	})
}
