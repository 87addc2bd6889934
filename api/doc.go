// Package api is the HTTP API of a sidecar under /v1: the endpoints with the types of their
// requests and answers, and the client. An endpoint sends its own requests, see [Call.Send]. The
// client has a method only where a request needs more, such as a query or a choice of endpoints.
//
// A follower forwards requests that only the leader can answer. Errors are JSON,
// {"error": "sentence"}, with a status: 400 for a bad request, 401 for a wrong token, 404 for an
// unknown cluster or recovery, 409 for a refusal, 503 if no leader is reachable.
package api
