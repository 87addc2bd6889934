package cli

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/remora-ha/remora/api"
)

// mayHaveArrived reports whether a sidecar may have received a request that has failed.
func mayHaveArrived(err error) bool {
	op, isNetwork := errors.AsType[*net.OpError](err)
	return !isNetwork || op.Op != "dial"
}

// doubtingRefusals wraps a request that changes something, and that may be repeated. An attempt can
// fail after its change, and the next one is then refused because of that change. Such a refusal
// gets the exit code for an unknown result, because it does not prove that nothing was changed.
func doubtingRefusals(send api.Request) api.Request {
	var earlier error
	return func(ctx context.Context, node *api.Client) error {
		err := send(ctx, node)
		switch {
		case err == nil, isHalted(err), !mayHaveArrived(err):
		case !final(err):
			earlier = err
		case earlier != nil && (isRefusal(err) != nil || errors.Is(err, api.ErrNotFound)):
			return exitWith(exitUnknown, fmt.Errorf("an attempt failed, but may have taken effect: %s\n"+
				"its repetition was refused: %s\ncheck `remora status` and `remora events --audit`",
				attempt{err: earlier}.why(), attempt{err: err}.why()))
		}
		return err
	}
}
