package server

import (
	"io"

	"github.com/remora-ha/remora/api"
)

// Archive gives access to the saved transactions of a fleet.
type Archive interface {
	// RescuedFiles returns the files in the ledger, the newest first.
	RescuedFiles() []api.RescuedFile
	// OpenRescued opens a file of this node. For that of another node, it returns the base URL of
	// that node's API instead.
	OpenRescued(f api.RescuedFile) (content io.ReadCloser, base string, err error)
}
