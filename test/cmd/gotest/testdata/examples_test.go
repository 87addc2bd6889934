package examples

import (
	"context"
	"os"
	"testing"

	"github.com/remora-ha/remora/test/lab"
)

func late(t *testing.T) { lab.Must(t, context.DeadlineExceeded) }

func lateOnce(t *testing.T) {
	if os.Mkdir(os.Getenv("FIRST_RUN"), 0o700) == nil {
		late(t)
	}
}

func TestPasses(t *testing.T)                   {}
func TestLateOnce(t *testing.T)                 { lateOnce(t) }
func TestSubtestLateOnce(t *testing.T)          { t.Run("part", lateOnce) }
func TestAlwaysLate(t *testing.T)               { late(t) }
func TestLostWrite(t *testing.T)                { t.Error("a write was lost") }
func TestLostWriteThenLate(t *testing.T)        { t.Error("a write was lost"); late(t) }
func TestLateThenLostWrite(t *testing.T)        { defer t.Error("a write was lost"); late(t) }
func TestLateSubtestThenLostWrite(t *testing.T) { t.Run("part", late); t.Error("a write was lost") }
func TestLateSubtestThenCrash(t *testing.T)     { t.Run("part", late); os.Exit(1) }
func TestLateThenPanic(t *testing.T)            { t.Cleanup(func() { panic("a bug") }); late(t) }
