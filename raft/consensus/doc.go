// Package consensus runs the Raft node that replicates the ledger. It contains the transport, the
// stores, the snapshots and the leadership.
//
// # Guarantees
//
//   - If [Node.Apply] reports a command as applied, a majority has stored it. It is never lost as
//     long as a majority keeps its stores.
//   - If the result of a command is unknown, Apply returns [ErrAmbiguous]. The caller then sends
//     the same command with the same ID again, and the ledger applies it only once.
//   - A new leader gets a [Term] only after its node has applied all committed commands. The
//     context of the term ends with the leadership.
//   - Applying a command only creates a new state and notifies [Node.Watch]. Code that must react
//     to the state watches it.
//   - Every call that waits is limited by its context, even if Raft itself hangs because of its
//     disk.
//   - A node that cannot read an entry halts, and leaves the leadership to others.
//   - A damaged file stops the node, and a full disk makes it wait. Neither stops the process.
//
// # Limits
//
// Nodes trust each other's messages. The [Network] must authenticate both sides.
//
// A leader can have lost its leadership without knowing it: the context of a term ends only when
// this node notices. Call [Node.Verify] immediately before an action that cannot be reverted. It
// asks a majority.
//
// A leader whose disk hangs still sends heartbeats and so keeps its leadership. Its Apply calls
// fail at their deadlines, and the caller must then close the node. Before that it can try to
// transfer the leadership. This works only while Raft does not wait for the disk, so only if
// nothing was committed since the disk hangs. The transfer may return an error although it has
// succeeded.
//
// A node that has lost its stores gets a new ID, so it is another member. If the stores are in
// memory, this happens at each restart. Only one voter at a time may restart in this way:
// if a majority does, committed
// data is lost.
package consensus
