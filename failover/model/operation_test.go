package model

import (
	"testing"
	"time"
)

func TestOnlyACopyThatAdvancesHasAnEstimate(t *testing.T) {
	var p Progress
	if p.NoteCopy(25, 100, 10*time.Second); p.Remaining.D() != 30*time.Second {
		t.Errorf("after a quarter: %s", p)
	}
	if p.NoteCopy(25, 100, 11*time.Second); p.Remaining != 0 {
		t.Errorf("without progress: %s", p)
	}
}
