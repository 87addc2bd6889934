package ledger

import (
	"errors"
	"fmt"
	"testing"
)

func TestUpgrade(t *testing.T) {
	bk := routed(t)
	bk.refuses(&Upgrade{Version: 1}, RuleDone, "cannot upgrade the fleet: the fleet already has format version 1")
	_, err := DecodeCommand(fmt.Appendf(nil, `{"id":"x","upgrade":{"version":%d}}`, Version+1))
	if !errors.Is(err, ErrNewerVersion) {
		t.Errorf("an upgrade beyond this binary: %v", err)
	}
}
