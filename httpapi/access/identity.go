package access

import "context"

// Identity is the verified owner of a connection.
type Identity struct {
	// Node is the name of the sidecar that presented its certificate. Everybody who can read the
	// configuration and the secret of a node has the same identity.
	Node string
}

type identityKey struct{}

// WithIdentity returns a context for the requests of an authenticated connection.
func WithIdentity(ctx context.Context, id Identity) context.Context {
	return context.WithValue(ctx, identityKey{}, id)
}

// IdentityOf returns the identity of the connection of a request. ok is false if the other side has
// presented no valid certificate of a node.
func IdentityOf(ctx context.Context) (id Identity, ok bool) {
	id, ok = ctx.Value(identityKey{}).(Identity)
	return id, ok
}
