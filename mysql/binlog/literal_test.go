package binlog

import "testing"

func TestLiterals(t *testing.T) {
	for _, tt := range []struct {
		v    any
		col  column
		want string
	}{
		{nil, column{}, "NULL"},
		{int8(-1), column{kind: "tinyint"}, "-1"},
		{int8(-1), column{kind: "tinyint", unsigned: true}, "255"},
		{int32(-1), column{kind: "mediumint", unsigned: true}, "16777215"},
		{int64(-1), column{kind: "bigint", unsigned: true}, "18446744073709551615"},
		{int64(-1), column{kind: "bit"}, "18446744073709551615"},
		{"it's", column{kind: "varchar", charset: "utf8mb4"}, "'it''s'"},
		{"\xe9", column{kind: "varchar", charset: "latin1"}, "_latin1 X'e9'"},
		{"a\nb", column{kind: "text", charset: "utf8mb4"}, `'a\nb'`},
		{"\x01", column{kind: "binary", octets: 3}, "X'010000'"},
		{"\x0a", column{kind: "inet4"}, "'10.0.0.0'"},
		{"1.50", column{kind: "decimal"}, "1.50"},
		{float32(0.1), column{kind: "float"}, "1.0000000149011612e-01"},
	} {
		if got, _, ok := literal(tt.v, tt.col); got != tt.want || !ok {
			t.Errorf("%v as %s is %s, want %s", tt.v, tt.col.kind, got, tt.want)
		}
	}
	if _, _, ok := literal("x", column{kind: "xmltype"}); ok {
		t.Error("a type that is not known is spelled")
	}
}
