package consensus

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// fullPipeline never has room, like the library's pipeline after a refused message.
type fullPipeline struct {
	raft.AppendPipeline
	closed chan struct{}
}

func (p fullPipeline) AppendEntries(*raft.AppendEntriesRequest,
	*raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	<-p.closed
	return nil, raft.ErrPipelineShutdown
}

func (p fullPipeline) Close() error {
	close(p.closed)
	return nil
}

func TestFullPipelineDoesNotBlockReplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := fullPipeline{closed: make(chan struct{})}
		_, err := pipeline{full, &transport{}}.AppendEntries(nil, nil)
		if !errors.Is(err, raft.ErrPipelineShutdown) {
			t.Errorf("got %v", err)
		}
	})
}
