package api

import (
	"errors"
	"time"
)

// ErrConnectionClosed means that a stream worked and then ended.
var ErrConnectionClosed = errors.New("the connection was closed")

// maxStreamLine is the maximum size of a message in bytes.
const maxStreamLine = 64 << 20

// KeepAlive is the interval between comments in a stream without events. They keep the connection
// open, and show that it still works.
const KeepAlive = 15 * time.Second
