package sidecar

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/lease"
)

func TestTheLeaseFilePromisesNoMoreThanTheHolderHas(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lease")
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.Settings.Lease.File = file
		clock := hostClock()
		f.Ports.Clock = clock
		f.build()
		f.LeaseFile = lease.NewFile(&f.Settings, f.Lease, f.StoredSpecs, f.Observer.Servers, "b1")
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { f.LeaseFile.Keep(ctx, f.Settings.Lease.ReportInterval.D(), f.Log); close(done) }()
		synctest.Wait()
		var last lease.Record
		asked := f.Lease.StampRequest()
		for i := range 40 {
			if i%5 != 4 { // otherwise the same answer arrives again
				asked = f.Lease.StampRequest()
			}
			<-time.After(time.Duration(i%7) * 30 * time.Millisecond)
			if i%9 != 8 { // otherwise there is no new lease
				reply := peer.ReportReply{Lease: f.Settings.Lease.TTL}
				f.Lease.Renew(asked, reply)
				f.Lease.Renew(lease.Request{At: asked.At - time.Second}, reply) // an older answer arrives late
			}
			synctest.Wait()
			raw, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			n, err := lease.ParseRecord(raw)
			if err != nil {
				t.Fatal(err)
			}
			if left := f.Lease.Left(); n.UntilBoottimeNs-clock().Boot > left {
				t.Fatalf("the file says %s, the holder has %s", n.UntilBoottimeNs-clock().Boot, left)
			}
			if n.UntilBoottimeNs < last.UntilBoottimeNs || n.WriterHostgroups["main"] != 10 || n.Node != "n1" {
				t.Fatalf("%+v after %+v", n, last)
			}
			last = n
		}
		if left := f.Lease.Left(); left-(last.UntilBoottimeNs-clock().Boot) > f.Settings.Lease.ReportInterval.D()+210*time.Millisecond {
			t.Errorf("the file lags behind: %s of %s", last.UntilBoottimeNs-clock().Boot, left)
		}
		stop()
		<-done
	})
	info, err := os.Stat(file)
	if err != nil || info.Mode().Perm() != 0o644 {
		t.Errorf("%v %v", info.Mode(), err)
	}
}

// hostClock is a clock in virtual time on a host that started an hour ago.
func hostClock() lease.Clock {
	clock := lease.GoClock()
	return func() lease.Instant {
		now := clock()
		now.Boot, now.Mono = now.Boot+time.Hour, now.Mono+time.Hour
		return now
	}
}
