package events

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/test/fakeserver"
)

// FuzzWebhook sends an event to a receiver that sends arbitrary answers.
func FuzzWebhook(f *testing.F) {
	f.Add([]byte("HTTP/1.1 429 Slow\r\nRetry-After: 99999999999999999\r\nContent-Length: 99999999999\r\n\r\nx"))
	f.Add([]byte("HTTP/1.1 307 Again\r\nLocation: /\r\n\r\n"))
	f.Add([]byte("HTTP/1.1 500 Packed\r\nContent-Encoding: gzip\r\n\r\n\x1f\x8b"))
	f.Fuzz(func(t *testing.T, answer []byte) {
		w := Webhook{URL: "http://" + string(fakeserver.Relay(t, "", 0, answer)), Timeout: time.Second}
		client, err := w.client()
		if err != nil {
			t.Fatal(err)
		}
		defer client.CloseIdleConnections()
		fakeserver.Harmless(t, func() {
			if err := w.send(t.Context(), client, &event.Event{}); err != nil && len(err.Error()) > 4<<10 {
				t.Errorf("the error has %d bytes", len(err.Error()))
			}
		})
	})
}
