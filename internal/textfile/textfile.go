// Package textfile reads the files that people give to Remora. It is the one place that limits
// their size and turns their bytes into text.
//
// Text is UTF-8, or UTF-16 with a byte order mark. No other encoding is guessed: bytes that are not
// UTF-8 stay as they are, which does no harm in a comment. Use [Check] or [IsText] for all that has
// a meaning.
package textfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Limit is the largest size of an input, in MiB.
type Limit int64

func (l Limit) bytes() int64 { return int64(l) << 20 }

func (l Limit) exceededBy(name string) error {
	return fmt.Errorf("%s is %w: the limit is %d MiB", name, ErrTooLarge, l)
}

// ErrTooLarge reports an input that exceeds its limit.
var ErrTooLarge = errors.New("too large")

// ErrNotText reports bytes that are not text.
var ErrNotText = errors.New("found bytes that are not UTF-8 text; save the file as UTF-8")

// Read returns the text of a file.
func Read(file string, limit Limit) (string, error) {
	raw, err := ReadBytes(file, limit)
	return Decode(raw), err
}

// ReadFrom returns the text of a stream, such as the standard input. `name` only appears in errors.
func ReadFrom(r io.Reader, name string, limit Limit) (string, error) {
	raw, err := readAll(r, name, limit)
	return Decode(raw), err
}

// ReadBytes returns the content of a file as it is, for content that need not be text.
func ReadBytes(file string, limit Limit) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > limit.bytes() {
		return nil, limit.exceededBy(file)
	}
	return readAll(f, file, limit) // pipes and devices have no size
}

func readAll(r io.Reader, name string, limit Limit) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r, limit.bytes()+1))
	if err != nil {
		return nil, err
	}
	if int64(len(raw)) > limit.bytes() {
		return nil, limit.exceededBy(name)
	}
	return raw, nil
}

// Decode removes a byte order mark, and converts the text to UTF-8 if the mark is that of UTF-16.
// Invalid UTF-16 becomes U+FFFD.
func Decode(raw []byte) string {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), raw) // these decoders never fail
	return string(text)
}

// IsText reports whether a part of a decoded file is valid text.
func IsText(part string) bool { return !strings.ContainsFunc(part, isNotText) }

// Check returns [ErrNotText] with the first line of a decoded file that is not valid text.
func Check(name, text string) error {
	at := strings.IndexFunc(text, isNotText)
	if at < 0 {
		return nil
	}
	return fmt.Errorf("%s:%d: %w", name, 1+strings.Count(text[:at], "\n"), ErrNotText)
}

func isNotText(r rune) bool { return r == utf8.RuneError || r == 0 }
