package consensus

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
)

// The kinds of messages, with the numbers that Raft's transport uses.
const (
	kindAppendEntries byte = iota
	kindRequestVote
	kindInstallSnapshot
	kindTimeoutNow
	kindRequestPreVote
)

const (
	// maxSnapshot limits the size of a snapshot, which is received in memory.
	maxSnapshot = 256 << 20
	// step is how much of a message or a snapshot must arrive within IOTimeout. This minimum rate lets
	// large ones take longer.
	step = 64 << 10
	// keptBuffer is the largest buffer that a connection keeps between two messages.
	keptBuffer = 1 << 20
	// acceptRetry is the pause after a connection could not be accepted.
	acceptRetry = 100 * time.Millisecond
)

// server receives the messages of the other nodes. The server of Raft's own transport waits without
// limit for the rest of a message, and reads snapshots in Raft's main loop, so a stalled sender
// would stop elections. This one passes only complete and checked messages to Raft.
type server struct {
	stream   *stream
	timeout  time.Duration
	log      *slogSink
	node     *Node // messages are checked against its state
	requests chan raft.RPC
	// heartbeat handles heartbeats outside Raft's main loop, which may wait for the disk.
	heartbeat func(raft.RPC)

	end   sync.Once
	ended chan struct{}
}

func newServer(cfg Config, s *stream) *server {
	return &server{
		stream: s, timeout: cfg.IOTimeout, log: newSlogSink(cfg.Log),
		requests: make(chan raft.RPC), ended: make(chan struct{}),
	}
}

// run accepts connections until the stream is closed.
func (s *server) run(n *Node) {
	s.node = n
	for {
		conn, err := s.stream.Accept()
		switch {
		case err == nil:
			go s.serve(conn)
		case errors.Is(err, net.ErrClosed):
			return
		default:
			s.log.Accept("", hclog.Error, "connection cannot be accepted", "error", err)
			select {
			case <-time.After(acceptRetry):
			case <-s.ended:
				return
			}
		}
	}
}

func (s *server) close() { s.end.Do(func() { close(s.ended) }) }

// serve handles one connection. Between two messages it may be idle for any time.
func (s *server) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	in := &inbound{conn: conn, timeout: s.timeout}
	in.r = bufio.NewReader(in)
	w := bufio.NewWriter(conn)
	enc := codec.NewEncoder(w, &codec.MsgpackHandle{})
	for {
		cmd, err := in.next()
		if err != nil {
			if !errors.Is(err, io.EOF) {
				s.refused(conn, nil, err)
			}
			return
		}
		resp, err := s.handle(in, cmd)
		if err != nil {
			s.refused(conn, cmd, err)
			resp = raft.RPCResponse{Error: err}
		}
		if in.broken || errors.Is(err, ErrClosed) {
			return
		}
		_ = conn.SetWriteDeadline(time.Now().Add(s.timeout))
		text := ""
		if resp.Error != nil {
			text = resp.Error.Error()
		}
		if errors.Join(enc.Encode(text), enc.Encode(resp.Response), w.Flush()) != nil {
			return
		}
	}
}

// refused writes a refused message to the log. What [Node.lags] reports is not repeated.
func (s *server) refused(conn net.Conn, cmd any, err error) {
	if errors.Is(err, net.ErrClosed) || errors.Is(err, ErrClosed) || errors.Is(err, errUnreadable) {
		return
	}
	host, _, splitErr := net.SplitHostPort(conn.RemoteAddr().String())
	if splitErr != nil {
		host = conn.RemoteAddr().String()
	}
	args := []any{"peer", host, "error", err}
	if h, ok := cmd.(raft.WithRPCHeader); ok {
		args = append(args, "node", fmt.Sprintf("%q", clip(h.GetRPCHeader().ID)))
	}
	s.log.Accept("", hclog.Warn, "message refused", args...)
}

// handle checks a message and passes it to Raft.
func (s *server) handle(in *inbound, cmd any) (raft.RPCResponse, error) {
	entries, isAppend := cmd.(*raft.AppendEntriesRequest)
	if isAppend && entries.Term == 0 {
		return raft.RPCResponse{Response: s.node.position()}, nil
	}
	var state []byte
	if snapshot, ok := cmd.(*raft.InstallSnapshotRequest); ok {
		var err error
		if state, err = in.snapshot(snapshot.Size); err != nil {
			return raft.RPCResponse{}, fmt.Errorf("receive a snapshot: %w", err)
		}
	}
	refusal := s.node.check(cmd, state)
	if refusal != nil && (!isAppend || !errors.Is(refusal, errUnreadable)) {
		return raft.RPCResponse{}, refusal
	}
	// Raft gets the entries before the first refused one.
	resp, err := s.deliver(raft.RPC{Command: cmd, Reader: bytes.NewReader(state)}, isAppend && isHeartbeat(entries))
	return resp, errors.Join(refusal, err)
}

// deliver passes a message to Raft and waits for the answer.
func (s *server) deliver(rpc raft.RPC, heartbeat bool) (raft.RPCResponse, error) {
	answer := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answer
	if heartbeat && s.heartbeat != nil {
		s.heartbeat(rpc)
	} else {
		select {
		case s.requests <- rpc:
		case <-s.ended:
			return raft.RPCResponse{}, ErrClosed
		}
	}
	select {
	case resp := <-answer:
		return resp, nil
	case <-s.ended:
		return raft.RPCResponse{}, ErrClosed
	}
}

// inbound reads the messages of one connection.
type inbound struct {
	conn    net.Conn
	timeout time.Duration
	r       *bufio.Reader
	frame   frame
	arrived int  // number of bytes since the deadline was set
	broken  bool // the connection cannot be used for another message
}

// Read reads from the connection and extends the deadline when enough data has arrived.
func (in *inbound) Read(b []byte) (int, error) {
	n, err := in.conn.Read(b)
	if in.arrived += n; in.arrived >= step {
		in.deadline()
	}
	return n, err
}

// next waits for a message. After its first byte, the rest must arrive within the deadline.
func (in *inbound) next() (any, error) {
	kind, err := in.r.ReadByte()
	if err != nil {
		return nil, io.EOF // the connection ended between two messages, so this is no error
	}
	in.deadline()
	err = in.frame.read(in.r)
	_ = in.conn.SetReadDeadline(time.Time{})
	if err != nil {
		return nil, err
	}
	defer func() {
		if in.frame.Cap() > keptBuffer {
			in.frame = frame{}
		}
	}()
	return decodeMessage(kind, in.frame.Bytes())
}

func (in *inbound) deadline() {
	in.arrived = 0
	_ = in.conn.SetReadDeadline(time.Now().Add(in.timeout))
}

// snapshot receives the content of a snapshot.
func (in *inbound) snapshot(size int64) ([]byte, error) {
	in.broken = true
	if size < 0 || size > maxSnapshot {
		return nil, fmt.Errorf("size of %d bytes, the limit is %d: %w", size, maxSnapshot, errTooLarge)
	}
	var data bytes.Buffer
	in.deadline()
	if _, err := io.CopyN(&data, in.r, size); err != nil {
		return nil, fmt.Errorf("%d of %d bytes arrived: %w", data.Len(), size, noEOF(err))
	}
	in.broken = false
	return data.Bytes(), in.conn.SetReadDeadline(time.Time{})
}

// decodeMessage decodes a Raft message.
func decodeMessage(kind byte, data []byte) (any, error) {
	var cmd any
	switch kind {
	case kindAppendEntries:
		cmd = &raft.AppendEntriesRequest{}
	case kindRequestVote:
		cmd = &raft.RequestVoteRequest{}
	case kindInstallSnapshot:
		cmd = &raft.InstallSnapshotRequest{}
	case kindTimeoutNow:
		cmd = &raft.TimeoutNowRequest{}
	case kindRequestPreVote:
		cmd = &raft.RequestPreVoteRequest{}
	default:
		return nil, fmt.Errorf("message of unknown kind %d: %w", kind, errNewer)
	}
	if err := codec.NewDecoderBytes(data, &codec.MsgpackHandle{}).Decode(cmd); err != nil {
		return nil, fmt.Errorf("decode a message of kind %d: %w", kind, err)
	}
	return cmd, nil
}

// clip limits the length of untrusted text in logs and errors.
func clip(b []byte) []byte { return b[:min(len(b), 64)] }
