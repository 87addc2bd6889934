package topology

// CauseKind is what Remora has observed of a failure. Each kind needs positive evidence: to exclude
// the others proves nothing. docs/internals/statements.md lists the evidence for each one.
type CauseKind string

// The kinds into which an adapter classifies an error.
const (
	CauseUnknown           CauseKind = "unknown"
	CauseTimeout           CauseKind = "timeout" // a frozen host and a partition look the same
	CauseConnectionRefused CauseKind = "connection_refused"
	CauseNameResolution    CauseKind = "name_resolution"
	CauseLoginRefused      CauseKind = "login_refused"
	CauseConnectionLimit   CauseKind = "connection_limit"
	CauseTLS               CauseKind = "tls"
)

// The kinds that explain why a server does not commit.
const (
	CauseReadOnly         CauseKind = "read_only"
	CauseLock             CauseKind = "lock"
	CauseAcknowledgement  CauseKind = "acknowledgement"
	CauseLargeTransaction CauseKind = "large_transaction"
	CauseSchemaChange     CauseKind = "schema_change"
	CauseOverload         CauseKind = "overload"
	CauseStorage          CauseKind = "storage"
)

// The other kinds.
const (
	CauseOtherServer      CauseKind = "other_server"
	CauseStoppedByPerson  CauseKind = "stopped_by_person"
	CauseNotReceiving     CauseKind = "not_receiving"
	CauseSidecarSilent    CauseKind = "sidecar_silent"
	CauseProxyStopped     CauseKind = "proxy_stopped"
	CauseProxyUnanswering CauseKind = "proxy_timeout"
)
