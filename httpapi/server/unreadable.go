package server

import (
	"net/http"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
)

// refuseIfUnreadable answers the request of a user with an error if this node has read only a part
// of its ledger. That comes before the login, because the tokens are in the ledger too.
func (s *server) refuseIfUnreadable(w http.ResponseWriter, r *http.Request, need access.Role) (isRefused bool) {
	if isInternal(need) { // the leader learns of the problem through these requests
		return false
	}
	err := s.node.Unreadable()
	if err == nil {
		return false
	}
	cause := "see its log"
	if _, denied := s.authenticate(r, access.Read); denied == nil {
		cause = err.Error()
	}
	s.write(w, http.StatusServiceUnavailable, api.ErrorReply{IsHalted: true,
		Error: s.node.Name() + " cannot read its ledger, so it answers no requests: " + cause})
	return true
}
