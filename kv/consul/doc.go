// Package consul publishes the routes of clusters to the KV store and the catalog of one Consul,
// and reverts changes by others.
//
// # Safety rules
//
//   - One transaction writes all keys of a cluster, and checks the index of the cluster's document.
//     If somebody else has written since the keys were read, the whole transaction fails, and
//     everything is read again.
//   - A lower epoch never replaces a higher one (ErrStale). The epoch is in the document and in the
//     flags of all keys. So an old leader cannot publish even if somebody has deleted the document.
//   - The same transaction changes the cluster's service. That belongs to a node without an agent
//     and has no checks, so it changes only with the document.
//   - The document contains a writer only while the route is open. Orchestrator's keys cannot say
//     "no writer", so they contain the last committed primary.
//   - Every call is limited by Config.Timeout and its context. If a call cannot read something, it
//     returns an error and never guesses.
//   - Environment variables of Consul's own tools, such as CONSUL_HTTP_TOKEN, are ignored. A token
//     is sent only to the Consul for which it is configured, and redirects are not followed.
//
// A Publisher uses one Consul. Several data centers have one Publisher each, so a problem in one of
// them does not delay the others. Only the leader publishes and watches: two publishers with the
// same epoch would overwrite each other's readers, though never the writer. docs/optional/consul.md
// describes the keys, the document and the services.
package consul
