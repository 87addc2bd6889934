package sqltext

import (
	"strings"
	"testing"
)

func TestErrorsOfServersLoseTheirValues(t *testing.T) {
	for _, text := range []string{
		"Error 'Operation CREATE USER failed' on query. Default database: ''. Query: 'CREATE USER a IDENTIFIED BY 'secret''",
		"Could not execute Write_rows_v1 event on table a.b; Duplicate entry 'secret' for key 'PRIMARY'",
		"You have an error in your SQL syntax; check the manual near 'secret' at line 1",
		"Incorrect integer value: 'secret' for column 'n' at row 1",
		"Error on query. Query: 'SET\nPASSWORD = \"secret",
	} {
		if got := WithoutValues(text); strings.Contains(got, "secret") || !strings.HasPrefix(got, text[:8]) {
			t.Errorf("%q became %q", text, got)
		}
	}
	const plain = "Could not execute Update_rows_v1 event on table a.b; Can't find record in 'b', Error_code: 1032"
	if got := WithoutValues(plain); got != plain {
		t.Errorf("%q", got)
	}
}
