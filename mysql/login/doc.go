// Package login protects a password from servers that are not verified.
//
// A MySQL server can ask a client for the password itself: caching_sha2_password does so if the
// server has not cached the account, sha256_password always. Client libraries answer every server,
// over TLS in clear text, otherwise encrypted with a key that the server has just sent. So every
// server to which a client connects could learn the password.
//
// [Conn] is the connection below a client library. It does the TLS handshake and answers such
// requests itself: over verified TLS, or encrypted with a configured public key, see [Keys]. It
// refuses other requests with a [Refusal]. The library only computes responses to a challenge, and
// does not know that the connection uses TLS.
package login
