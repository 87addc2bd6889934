package cli

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

type archive struct{}

func (archive) RescuedFiles() []api.RescuedFile {
	return []api.RescuedFile{{ID: "lost.sql", Cluster: "main"}}
}

func (archive) OpenRescued(api.RescuedFile) (io.ReadCloser, string, error) {
	return io.NopCloser(strings.NewReader("INSERT INTO t VALUES (1);\n")), "", nil
}

func TestALossFollowsTheFirstLineOfTheStatus(t *testing.T) {
	s, p := healthyStatus(), &page{zone: time.UTC}
	s.Clusters[0].Next.Losses = []model.LossNotice{{Message: "Cluster main lost 4 transactions."}}
	if viewStatus(p, &s, detail{}); !strings.Contains(strings.Join(strings.SplitN(p.b.String(), "\n", 4)[:3], ""),
		"lost 4 transactions") {
		t.Error(p.b.String())
	}
}

func TestSavedTransactionsAreListedAndPrinted(t *testing.T) {
	c := cli{env: map[string]string{"REMORA_NODES": leading().serve(t)}}
	c.run(t, "rescued", "list").want(t, exitOK, "lost.sql")
	if got := c.run(t, "rescued", "show", "lost.sql"); got.out != "INSERT INTO t VALUES (1);\n" {
		t.Errorf("stdout is %q, stderr %q", got.out, got.err)
	}
}

func (archive) CheckRescued(context.Context, string, io.Reader) (api.RescuedCheck, error) {
	return api.RescuedCheck{}, nil
}
