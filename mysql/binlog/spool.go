package binlog

import (
	"bufio"
	"errors"
	"io"
	"os"
)

// spool is a temporary file without a name, so that nothing of it remains after a crash.
type spool struct {
	file   *os.File
	buffer *bufio.Writer
	size   int64
}

func newSpool(dir string) (*spool, error) {
	file, err := os.CreateTemp(dir, ".spool-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &spool{file: file, buffer: bufio.NewWriterSize(file, 64<<10)}, nil
}

// Write implements io.Writer.
func (s *spool) Write(b []byte) (int, error) {
	s.size += int64(len(b))
	return s.buffer.Write(b)
}

// cut forgets everything after an offset.
func (s *spool) cut(size int64) error {
	if err := s.buffer.Flush(); err != nil {
		return err
	}
	s.size = size
	_, err := s.file.Seek(size, io.SeekStart)
	return err
}

// content is valid until the next change.
func (s *spool) content() (*io.SectionReader, error) {
	return io.NewSectionReader(s.file, 0, s.size), s.buffer.Flush()
}

func (s *spool) close() { _ = s.file.Close() } // its content is not needed any more
