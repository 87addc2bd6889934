package ledger

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// largeState returns a state with 3,000 clusters. Each has had one failover.
func largeState(b *testing.B) *State {
	file, err := os.Open(filepath.Join("testdata", "state.golden.json"))
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	s, err := Decode(file)
	if err != nil {
		b.Fatal(err)
	}
	one := s.Clusters["main"]
	for i := range 3000 {
		c := one
		c.Name = fmt.Sprintf("c%04d", i)
		s.Clusters[c.Name] = c
	}
	return s
}

func BenchmarkSnapshotOfThousands(b *testing.B) {
	s := largeState(b)
	var buf bytes.Buffer
	for b.Loop() {
		buf.Reset()
		if err := s.Encode(&buf); err != nil {
			b.Fatal(err)
		}
	}
	b.SetBytes(int64(buf.Len()))
}

func BenchmarkRestoreOfThousands(b *testing.B) {
	var buf bytes.Buffer
	if err := largeState(b).Encode(&buf); err != nil {
		b.Fatal(err)
	}
	b.SetBytes(int64(buf.Len()))
	for b.Loop() {
		if _, err := Decode(bytes.NewReader(buf.Bytes())); err != nil {
			b.Fatal(err)
		}
	}
}
