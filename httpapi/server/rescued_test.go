package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

// archive has one file. If base is set, the node at that URL has its content.
type archive struct{ base string }

func (archive) RescuedFiles() []api.RescuedFile {
	return []api.RescuedFile{{ID: "lost.sql", Cluster: "main"}}
}

func (a archive) OpenRescued(api.RescuedFile) (io.ReadCloser, string, error) {
	if a.base != "" {
		return nil, a.base, nil
	}
	return io.NopCloser(strings.NewReader("INSERT …")), "", nil
}

func TestSavedTransactionsAreDeliveredByEveryNode(t *testing.T) {
	owner := serveWith(t, leading(), Options{Archive: archive{}}, slog.DiscardHandler)
	other := serveWith(t, &fakeNode{name: "n2"}, Options{Archive: archive{owner.URL}, ToLeader: owner.Client().Transport},
		slog.DiscardHandler)
	for _, c := range []*api.Client{client(t, owner, ""), client(t, other, "")} {
		if list, err := api.ListRescued.Send(t.Context(), c); err != nil || len(list) != 1 {
			t.Errorf("%v, %v", list, err)
		}
		if text, err := c.Rescued(t.Context(), "lost.sql"); err != nil || string(text) != "INSERT …" {
			t.Errorf("%q, %v", text, err)
		}
		if _, err := c.Rescued(t.Context(), "../raft.db"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("a file that the ledger does not list: %v", err)
		}
	}
}

func (archive) CheckRescued(_ context.Context, _ string, content io.Reader) (api.RescuedCheck, error) {
	text, err := io.ReadAll(content)
	return api.RescuedCheck{Transactions: []model.SavedTransaction{{Reason: string(text)}}}, err
}
