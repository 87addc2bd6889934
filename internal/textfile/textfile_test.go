package textfile_test

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/internal/textfile"
)

func asUTF16(order binary.AppendByteOrder, text string) (raw []byte) {
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		raw = order.AppendUint16(raw, unit)
	}
	return raw
}

func TestEachEncodingGivesTheSameText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Repeat(strings.TrimLeft(rapid.String().Draw(t, "text"), "\ufeff"), rapid.IntRange(1, 500).Draw(t, "times"))
		for name, raw := range map[string][]byte{
			"UTF-8": []byte(text), "UTF-8 with a mark": []byte("\ufeff" + text),
			"UTF-16LE": asUTF16(binary.LittleEndian, text), "UTF-16BE": asUTF16(binary.BigEndian, text),
		} {
			if got := textfile.Decode(raw); got != text {
				t.Fatalf("%s: got %q, want %q", name, got, text)
			}
		}
	})
}

func TestBytesThatAreNotTextAreFoundWithTheirLine(t *testing.T) {
	for name, raw := range map[string][]byte{
		"Latin-1":               []byte("a\nb\nZ\xfcrich\n"),
		"Latin-1 after a mark":  []byte("\ufeffa\nb\nZ\xfcrich\n"),
		"UTF-16 without a mark": []byte("a\nb\nc\x00"),
		"half a pair":           append(asUTF16(binary.LittleEndian, "a\nb\n"), 0x00, 0xd8),
		"half a unit":           append(asUTF16(binary.LittleEndian, "a\nb\n"), 'c'),
	} {
		text := textfile.Decode(raw)
		err := textfile.Check("f", text)
		if textfile.IsText(text) || !errors.Is(err, textfile.ErrNotText) || !strings.HasPrefix(err.Error(), "f:3: ") {
			t.Errorf("%s: got %q, %v", name, text, err)
		}
	}
	if err := textfile.Check("f", textfile.Decode([]byte("Zürich"))); err != nil {
		t.Error(err)
	}
}

func TestAnInputBeyondItsLimitIsRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	content := strings.Repeat("x", 1<<20)
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := textfile.Read(file, 1); err != nil || text != content {
		t.Fatalf("at the limit: got %d bytes, %v", len(text), err)
	}
	if err := os.Truncate(file, 1<<20+1); err != nil {
		t.Fatal(err)
	}
	_, ofFile := textfile.Read(file, 1)
	_, ofDevice := textfile.Read("/dev/zero", 1)
	_, ofStream := textfile.ReadFrom(strings.NewReader(content+"x"), "the standard input", 1)
	for name, err := range map[string]error{file: ofFile, "/dev/zero": ofDevice, "the standard input": ofStream} {
		if !errors.Is(err, textfile.ErrTooLarge) || err.Error() != name+" is too large: the limit is 1 MiB" {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
