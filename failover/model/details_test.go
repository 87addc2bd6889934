package model

import (
	"testing"
	"time"
)

func TestTheStatusAndTheRecordShowTheSameInterruption(t *testing.T) {
	began := time.Unix(1000, 0)
	r := Recovery{Intent: Intent{Kind: KindSwitchover, At: began}, Outcome: Succeeded, WritesOpenedAt: began.Add(3 * time.Second),
		Steps: []StepResult{{Step: Step{Kind: HoldWrites}, Started: began.Add(2 * time.Second)}}}
	if short := r.WithoutDetails(); short.Interruption().Took.D() != time.Second {
		t.Error(short.Interruption())
	}
}
