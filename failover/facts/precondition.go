package facts

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
)

// Precondition is a Check with the refusal that it causes if it fails.
type Precondition struct {
	failover.Check
	Refusal failover.Refusal
}

func MetCheck(name, sentence string, args ...any) Precondition {
	return Precondition{Check: failover.Check{Name: name, OK: true, Message: fmt.Sprintf(sentence, args...)}}
}

func FailedCheck(name string, r failover.Refusal) Precondition {
	return Precondition{Check: failover.Check{Name: name, Message: r.Message}, Refusal: r}
}
