package model

// Shutdown records that a MySQL primary shuts down, or seems to. It ends when that server answers
// again, or is replaced.
type Shutdown struct {
	// IsAnnounced is true if the server has said so. All proxies are then fenced.
	IsAnnounced bool `json:"is_announced,omitzero"`
	// Epoch is the epoch of that fence. The ledger sets it.
	Epoch uint64 `json:"epoch,omitzero"`
	// Outcome is omitted while clients may get the answer to a commit that no replica has.
	Outcome ShutdownOutcome `json:"outcome,omitzero"`
}

// ShutdownOutcome says what a shutdown means for the commits that wait for a replica.
type ShutdownOutcome string

// The outcomes.
const (
	// ShutdownHarmless means that no client gets the answer to such a commit.
	ShutdownHarmless ShutdownOutcome = "harmless"
	// ShutdownInDoubt means that nothing suggests such an answer, and nothing excludes it.
	ShutdownInDoubt ShutdownOutcome = "in_doubt"
)
