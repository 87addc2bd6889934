package api

import (
	"context"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// RescuedFile is a file of saved transactions.
type RescuedFile struct {
	// ID is the name of the file, without its directory.
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	model.SavedFile
}

// Rescued returns the SQL in a file of saved transactions.
func (c *Client) Rescued(ctx context.Context, id string) (sql []byte, err error) {
	return sql, c.call(ctx, GetRescued.at(id), nil, &sql)
}

// RescuedCheck is the comparison of a file of saved transactions with the primary.
type RescuedCheck struct {
	// Primary is the server that was compared.
	Primary topology.Addr `json:"primary"`
	// Transactions are in the order of the file.
	Transactions []model.SavedTransaction `json:"transactions"`
}
