package client

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/internal/mysql/sqltext"
	"github.com/remora-ha/remora/test/fakeserver"
)

// answered returns a sequence of packets, with numbers from 1.
func answered(payloads ...string) io.Reader {
	var b strings.Builder
	for i, p := range payloads {
		b.Write(fakeserver.Packet(byte(i+1), p))
	}
	return strings.NewReader(b.String())
}

func TestAnswersAreParsed(t *testing.T) {
	const (
		eof, eofMore = "\xfe\x00\x00\x02\x00", "\xfe\x00\x00\x0a\x00"
		end, endMore = "\xfe\x00\x00\x02\x00\x00\x00", "\xfe\x00\x00\x0a\x00\x00\x00"
	)
	long := strings.Repeat("x", 300)
	for _, tc := range []struct {
		name   string
		old    bool
		answer io.Reader
		want   []sqltext.Result
		fails  string
	}{
		{"without EOF packets, with NULL and a long value", false,
			answered("\x02", fakeserver.Column("a"), fakeserver.Column("b"), "\xfb\xfc\x2c\x01"+long, endMore, "\x01", fakeserver.Column("c"),
				end),
			[]sqltext.Result{{{"b": long}}, {}}, ""},
		{"with EOF packets", true, answered("\x01", fakeserver.Column("a"), eof, "\x011", "\x00", eofMore,
			"\x00\x00\x00\x02\x00\x00\x00"),
			[]sqltext.Result{{{"a": "1"}, {"a": ""}}}, ""},
		{"an error packet", false, answered("\x01", fakeserver.Column("a"), "\xff\xcb\x04#42000no"), nil, "Error 1227 (42000): no"},
		{"an error packet for the second statement", false, answered("\x01", fakeserver.Column("a"), endMore, "\xff\xcb\x04#42000no"),
			[]sqltext.Result{{}}, "Error 1227 (42000): no"},
		{"a row that is too short", false, answered("\x02", fakeserver.Column("a"), fakeserver.Column("b"), "\x011", end), nil,
			"a row that ends before b"},
		{"a column without a name", false, answered("\x01", "\x03def"), nil, "a column without a name"},
		{"no columns", false, answered("\xfb"), nil, "a result of 0 columns"},
		{"an end without a status", false, answered("\x01", fakeserver.Column("a"), "\xfe\x00\x00"), nil, "ends without a status"},
		{"a packet out of order", false, strings.NewReader(string(fakeserver.Packet(7, "\x01"))), nil, "number 7 in place of 1"},
		{"an empty packet", false, answered(""), nil, "a packet of 0 bytes"},
		{"the end of the connection", false, answered("\x01", fakeserver.Column("a")), nil, io.EOF.Error()},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a := &answer{old: tc.old}
			// Read two answers: the second one must not contain data of the first one.
			first, err := take(a, answered("\x02", fakeserver.Column("b"), fakeserver.Column("z"), "\x019\x018", "\x017\x016",
				eofIf(tc.old, eof, end)))
			if err == nil && len(first) != 1 || err != nil && !tc.old {
				t.Fatal(first, err)
			}
			got, err := take(a, tc.answer)
			if tc.fails == "" && err != nil || tc.fails != "" && (err == nil || !strings.Contains(err.Error(), tc.fails)) {
				t.Fatalf("error %v, want %q", err, tc.fails)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// eofIf returns the packet that ends a result, in the old or the new format.
func eofIf(old bool, eof, end string) string {
	if old {
		return eof
	}
	return end
}

// take reads all results of an answer.
func take(a *answer, r io.Reader) (results []sqltext.Result, err error) {
	a.buf, a.from, a.seq = a.buf[:0], 0, 1
	for {
		res, more, err := a.result(r, len(results))
		if err != nil {
			return results, err
		}
		if res != nil {
			results = append(results, res)
		}
		if !more {
			return results, nil
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add(fakeserver.Packet(1, "\x01"), true)
	f.Fuzz(func(t *testing.T, b []byte, old bool) {
		a := &answer{old: old}
		for range 2 {
			if _, err := take(a, strings.NewReader(string(b))); err != nil && !errors.Is(err, sqltext.ErrMalformed) &&
				!errors.Is(err, io.EOF) && ErrorNumber(err) == 0 && err.Error() == "" {
				t.Fatal(err)
			}
		}
	})
}

func TestAnAnswerIsBounded(t *testing.T) {
	columns, row := []string{"\x01", fakeserver.Column("a")}, "\x011"
	rows := func(n int) *answer {
		a, packets := &answer{}, columns
		for range n {
			packets = append(packets, row)
		}
		if got, err := take(a, answered(append(packets, "\xfe\x00\x00\x02\x00\x00\x00")...)); err != nil || len(got[0]) != n {
			t.Fatal(err)
		}
		return a
	}
	if !rows(keptRows).small() || rows(keptRows+1).small() {
		t.Error("an answer is kept for the next question by its rows or not at all")
	}
	a := &answer{took: answerLimit - 20}
	if _, err := take(a, answered(columns[0], columns[1], row)); err == nil ||
		!strings.Contains(err.Error(), "bytes in an answer") {
		t.Errorf("an answer of too many bytes: %v", err)
	}
}
