package requests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/remora-ha/remora/sidecar/errant"

	"github.com/remora-ha/remora/api"
)

// RescuedFiles implements [api.Archive]. It omits files without transactions of users.
func (s *Handlers) RescuedFiles() []api.RescuedFile {
	list := []api.RescuedFile{}
	for name, cl := range s.Ports.Consensus.State().Clusters {
		for _, r := range cl.Rescued {
			if !r.IsHarmless() {
				list = append(list, api.RescuedFile{ID: filepath.Base(r.File), Cluster: name, SavedFile: r})
			}
		}
	}
	slices.SortFunc(list, func(a, b api.RescuedFile) int { return b.At.Compare(a.At) })
	return list
}

// OpenRescued implements [api.Archive]. It opens only files in the directory for saved
// transactions, whatever the ledger says.
func (s *Handlers) OpenRescued(f api.RescuedFile) (content io.ReadCloser, base string, err error) {
	if f.Node != s.Settings.Node {
		addr := s.Greeter.APIOf(f.Node)
		if addr == "" {
			return nil, "", fmt.Errorf("%s was %w, because node %s was removed from the fleet; look for the file on "+
				"that host", f.File, api.ErrNotFound, f.Node)
		}
		return nil, s.Ports.Fleet.URL(addr), nil
	}
	file, err := os.OpenInRoot(filepath.Join(s.Settings.DataDir, errant.Dir), f.ID)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, "", fmt.Errorf("%s was %w on %s; the file was moved or deleted", f.File, api.ErrNotFound, f.Node)
	case err != nil:
		return nil, "", fmt.Errorf("cannot open the saved transactions: %w", err)
	}
	return file, "", nil
}

// CheckRescued implements [api.Archive].
func (s *Handlers) CheckRescued(ctx context.Context, cluster string, content io.Reader) (api.RescuedCheck, error) {
	const limit = 5 * time.Minute
	primary := s.Ports.Consensus.LastKnown().Clusters[cluster].Route.Writer
	if primary == "" {
		return api.RescuedCheck{}, api.Refusef("cluster %s has no primary; see `remora status`", cluster)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	list, err := s.Ports.Adapters(cluster).Reverter.CheckSaved(ctx, primary, content)
	return api.RescuedCheck{Primary: primary, Transactions: list}, err
}
