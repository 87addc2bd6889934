package server

import (
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/remora-ha/remora/api"
)

func (s *server) rescuedFiles() []api.RescuedFile {
	if s.Archive == nil {
		return []api.RescuedFile{}
	}
	return s.Archive.RescuedFiles()
}

// rescuedFile answers GET /v1/rescued/{id} with SQL.
func (s *server) rescuedFile(w http.ResponseWriter, r *http.Request) {
	s.withRescued(w, r, func(_ string, content io.Reader) {
		w.Header().Set("Content-Type", "application/sql; charset=utf-8")
		w.Header().Set("Content-Disposition", "attachment")
		if _, err := io.Copy(w, content); err != nil {
			panic(http.ErrAbortHandler) // the client must not take a part for the whole file
		}
	})
}

// checkRescued answers GET /v1/rescued/{id}/check.
func (s *server) checkRescued(w http.ResponseWriter, r *http.Request) {
	s.withRescued(w, r, func(cluster string, content io.Reader) {
		handle(s, func(r *http.Request, _ none) (any, error) {
			return s.Archive.CheckRescued(r.Context(), cluster, content)
		})(w, r)
	})
}

// withRescued calls use with the file of a request, or forwards the request to the node that has
// it.
func (s *server) withRescued(w http.ResponseWriter, r *http.Request, use func(cluster string, content io.Reader)) {
	id, list := r.PathValue("id"), s.rescuedFiles()
	i := slices.IndexFunc(list, func(f api.RescuedFile) bool { return f.ID == id })
	if i < 0 {
		s.fail(w, r, fmt.Errorf("transaction file %.200q was %w; run `remora rescued list`", id, api.ErrNotFound))
		return
	}
	content, base, err := s.Archive.OpenRescued(list[i])
	switch {
	case err != nil:
		s.fail(w, r, err)
		return
	case base != "":
		s.forwardTo(w, r, base, func(err error) {
			s.fail(w, r, fmt.Errorf("node %s did not return the file %s: %w", list[i].Node, list[i].File, err))
		})
		return
	}
	defer content.Close()
	s.log.Info("saved transactions requested", "file", id, "by", callerOf(r).sign(""), "address", r.RemoteAddr)
	use(list[i].Cluster, content)
}
