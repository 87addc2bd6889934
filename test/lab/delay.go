package lab

import (
	"bytes"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Not every kernel has netem, so a host of a slow network is connected through two TAP devices, and
// this process copies the frames between them.

// slowMTU is large, so that a large transaction needs few frames.
const slowMTU = 32000

// connectSlowly creates both ends of a host's cable. Frames reach the host after half a round trip.
func (n *Network) connectSlowly(h *Host, roundTrip time.Duration) error {
	var ends [2]*os.File
	for i, end := range []struct {
		ns   *namespace
		name string
	}{{n.hub, h.link}, {h.ns, "eth0"}} {
		if err := end.ns.do(func() (err error) { ends[i], err = openTAP(end.name); return err }); err != nil {
			return fmt.Errorf("create the TAP device %s: %w", end.name, err)
		}
		n.taps = append(n.taps, ends[i])
	}
	go forward(ends[0], ends[1], roundTrip/2)
	go forward(ends[1], ends[0], 0)
	return nil
}

func openTAP(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// forward copies frames in order, each after the delay, until its source is closed.
func forward(from, to *os.File, delay time.Duration) {
	type frame struct {
		due  time.Time
		data []byte
	}
	queue := make(chan frame, 1024)
	defer close(queue)
	go func() {
		for f := range queue {
			time.Sleep(time.Until(f.due))
			_, _ = to.Write(f.data) // a frame to an unplugged host is lost
		}
	}()
	buffer := make([]byte, 1<<16)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		queue <- frame{time.Now().Add(delay), bytes.Clone(buffer[:n])}
	}
}
