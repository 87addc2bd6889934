package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
)

// DataDir returns the path of the server's data directory. If the server has a Disk, only the lab's
// processes see its files: use [Lab.Exec].
func (s *Server) DataDir() string { return s.data }

// Backup copies the data directory like a snapshot of the file system. It replaces an earlier
// backup. The server is frozen meanwhile.
func (s *Server) Backup(ctx context.Context) error { return s.snapshot(ctx, s.data+".backup") }

// Restore replaces the data of a stopped server by its Backup.
func (s *Server) Restore(ctx context.Context) error { return s.replaceData(ctx, s.data+".backup") }

// CopyFrom replaces the data of a stopped server by a snapshot of a running one.
func (s *Server) CopyFrom(ctx context.Context, donor *Server) error {
	if err := donor.snapshot(ctx, s.data+".copy"); err != nil {
		return err
	}
	return s.replaceData(ctx, s.data+".copy")
}

func (s *Server) snapshot(ctx context.Context, to string) error {
	if err := errors.Join(os.RemoveAll(to), s.Freeze()); err != nil {
		return err
	}
	return errors.Join(s.lab.Exec(ctx, "cp", "-a", s.data, to), s.Thaw())
}

func (s *Server) replaceData(ctx context.Context, from string) error {
	if s.Running() {
		return fmt.Errorf("replace the data of %s: it runs", s.Name)
	}
	return s.lab.Exec(ctx, "sh", "-c", `find "$0" -mindepth 1 -delete && cp -a "$1/." "$0" && rm -f "$0"/*.lock &&
		sync -f "$0"`, s.data, from)
}
