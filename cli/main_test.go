package cli

import (
	"os"
	"testing"

	"github.com/remora-ha/remora/httpapi/access"
)

func TestMain(m *testing.M) {
	if err := os.Setenv("REMORA_SECRET", access.NewSecret()); err != nil { // used by exampleYAML
		panic(err)
	}
	os.Exit(m.Run())
}
