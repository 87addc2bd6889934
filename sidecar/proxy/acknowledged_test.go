package proxy

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/config"
)

func TestAcknowledgedEpochsSurviveARestart(t *testing.T) {
	dir := t.TempDir()
	a, err := OpenAcknowledged(dir)
	if err != nil || len(a.All()) != 0 {
		t.Fatalf("a new directory: %v, %v", a.All(), err)
	}
	for _, e := range []struct {
		cluster string
		epoch   uint64
	}{{"main", 7}, {"other", 9}, {"main", 12}, {"main", 11}} {
		a.Note(topology.Route{Cluster: e.cluster, Epoch: e.epoch})
		if err := a.wait(t.Context(), e.cluster, e.epoch); err != nil {
			t.Fatal(err)
		}
		again, err := OpenAcknowledged(dir)
		if err != nil || again.epoch(e.cluster) < e.epoch {
			t.Errorf("acknowledged %+v, and after a restart it is %d, %v", e, again.epoch(e.cluster), err)
		}
	}
	again, err := OpenAcknowledged(dir)
	if err != nil || again.epoch("main") != 12 || again.epoch("other") != 9 {
		t.Errorf("%v, %v", again.saved, err)
	}
}

func TestAFileThatCannotBeReadIsNotIgnored(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, config.AcknowledgedFile), []byte(`{"main":`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenAcknowledged(dir); err == nil || !strings.Contains(err.Error(), config.AcknowledgedFile) {
		t.Errorf("%v", err)
	}
}

func TestFailedWriteIsNotAcknowledged(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "gone")
	a, err := OpenAcknowledged(dir)
	if err != nil {
		t.Fatal(err)
	}
	a.Note(topology.Route{Cluster: "main", Epoch: 7})
	if err := a.wait(t.Context(), "main", 7); err == nil || a.epoch("main") != 0 {
		t.Errorf("epoch %d, %v", a.epoch("main"), err)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := a.wait(t.Context(), "main", 7); err != nil || a.epoch("main") != 7 {
		t.Errorf("when it works again: epoch %d, %v", a.epoch("main"), err)
	}
}

func TestDiskThatHangsDelaysNoCaller(t *testing.T) {
	answer := make(chan error)
	a := NewAcknowledged(func(map[string]topology.Route) error { return <-answer })
	a.Note(topology.Route{Cluster: "main", Epoch: 7})
	bounded, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := a.wait(bounded, "main", 7); err == nil || !strings.Contains(err.Error(), "the disk is not responding") {
		t.Errorf("%v", err)
	}
	go func() {
		answer <- errors.New("full")
		answer <- nil
	}()
	if err := a.wait(t.Context(), "main", 7); err != nil {
		t.Errorf("when it answers: %v", err)
	}
}
