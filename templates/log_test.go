package templates

import (
	"log"
	"log/slog"
	"testing"
	"time"
)

// A new session of consul-template can start while the previous one still logs.
func TestTheTapCanBeInstalledWhileSomebodyLogs(t *testing.T) {
	install := func() { tap.install(slog.New(slog.DiscardHandler), "") }
	install()
	done := make(chan struct{}, 2)
	for _, do := range []func(){install, func() { _ = log.Output(1, "[DEBUG] a line") }} {
		go func() {
			for range 50_000 {
				do()
			}
			done <- struct{}{}
		}()
	}
	for range cap(done) {
		select {
		case <-done:
		case <-time.After(time.Minute):
			t.Fatal("the tap and the standard logger wait for each other")
		}
	}
}
