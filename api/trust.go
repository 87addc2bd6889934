package api

import (
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// The endpoints about the servers that may receive passwords.
var (
	CheckServers = call[CheckRequest, CheckReply](Endpoint{Pattern: "POST /v1/servers/check", Role: "admin",
		Summary: "Read the keys of new servers, and test the login"})
	ListTrusted = query[[]policy.TrustedServer](Endpoint{Pattern: "GET /v1/trusted", Role: "read",
		Summary: "List the trusted servers"})
	TrustServers = command[TrustRequest](Endpoint{Pattern: "POST /v1/trusted", Role: "admin",
		Summary: "Trust servers; needs the certificate of a node"})
	DistrustServer = command[DistrustRequest](Endpoint{Pattern: "POST /v1/trusted/remove", Role: "admin",
		Summary: "Remove a trusted server, or one of its keys"})
)

// CheckRequest asks the leader to examine servers before they are added.
type CheckRequest struct {
	// Servers are their addresses.
	Servers []topology.Addr `json:"servers"`
	// Cluster is the cluster to which they are added; empty for a new one.
	Cluster string `json:"cluster,omitempty"`
	// Account is the entry of mysql.accounts for a new cluster.
	Account string `json:"account,omitempty"`
	// LogIn tests the login. Otherwise the leader reads the keys.
	LogIn bool `json:"log_in,omitempty"`
	// Trust are servers that the leader trusts during this request. That needs a node's certificate.
	Trust []policy.TrustedServer `json:"trust,omitempty"`
	By    string                 `json:"by,omitempty"`
}

// CheckReply is the result of a [CheckRequest].
type CheckReply struct {
	// Servers have the order of the request.
	Servers []ServerCheck `json:"servers"`
	// WhyNoTrust is the reason why this caller cannot trust a server now; empty if it can.
	WhyNoTrust string `json:"why_no_trust,omitempty"`
}

// ServerCheck is what the leader has found at one address.
type ServerCheck struct {
	// Server is the address.
	Server topology.Addr `json:"server"`
	// Error is why the key could not be read, or why the login has failed or would fail later.
	Error string `json:"error,omitempty"`
	// IsListed is true if a file or an earlier command lets this address receive passwords.
	IsListed bool `json:"is_listed"`
	// Key is the key that the server presents, if it has one.
	Key policy.ServerKey `json:"key,omitzero"`
	// NeedsKey is true if the server does not get the password until Key is trusted.
	NeedsKey bool `json:"needs_key,omitempty"`
	// IsMember is true if the address belongs to the cluster. After a login, the server must also
	// have data, and not be another one than the cluster knows there.
	IsMember bool `json:"is_member,omitempty"`
	// IsWritable is true if the server accepts writes, as a primary does. It needs a login.
	IsWritable bool `json:"is_writable,omitempty"`
	// Related are the source and the replicas that the server names after a login.
	Related []topology.Addr `json:"related,omitempty"`
	// UnnamedReplicas counts its further replicas, which have no report_host.
	UnnamedReplicas int `json:"unnamed_replicas,omitempty"`
}

// TrustRequest lets servers receive passwords.
type TrustRequest struct {
	// Servers are added to the trusted ones. Keys are added to those that a server has.
	Servers []policy.TrustedServer `json:"servers"`
	By      string                 `json:"by,omitempty"`
}

// DistrustRequest removes a trusted server, or one of its keys.
type DistrustRequest struct {
	// Server is its address.
	Server topology.Addr `json:"server"`
	// Fingerprint selects one key. The last key removes the server too.
	Fingerprint string `json:"fingerprint,omitempty"`
	By          string `json:"by,omitempty"`
}
