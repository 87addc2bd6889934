package workload

import (
	"fmt"
	"slices"
	"strings"
)

// kind is a column type with its difficult values.
type kind struct {
	definition string
	values     []string
}

// kindsOf gives several types, separated by semicolons, the same values. The sessions are not
// strict, so the server shortens a value to the limit of each type.
func kindsOf(definitions string, values ...string) []kind {
	var list []kind
	for definition := range strings.SplitSeq(definitions, ";") {
		list = append(list, kind{definition, values})
	}
	return list
}

func members(n int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprintf("'m%d'", i)
	}
	return strings.Join(list, ",")
}

func shapes(definition string, texts ...string) []kind {
	var values []string
	for _, text := range texts {
		values = append(values, "ST_GeomFromText('"+text+"')", "ST_GeomFromText('"+text+"', 3857)")
	}
	return kindsOf(definition, values...)
}

var byteValues = []string{"''", "X'00'", "X'0100'", "X'FF00FE275C0A20'", "X'2020'", "X'C328'", "REPEAT(X'AB00', 200)",
	"REPEAT(X'F1', 70000)"}

var commonKinds = slices.Concat(
	kindsOf("TINYINT;SMALLINT;MEDIUMINT;INT;BIGINT;TINYINT UNSIGNED;SMALLINT UNSIGNED;MEDIUMINT UNSIGNED;INT UNSIGNED;"+
		"BIGINT UNSIGNED;BOOLEAN;INT(7) ZEROFILL", "0", "1", "-1", "128", "-9223372036854775808", "18446744073709551615"),
	kindsOf("DECIMAL(1,0);DECIMAL(9,9);DECIMAL(10,2);DECIMAL(18,9);DECIMAL(65,0);DECIMAL(65,30);DECIMAL(20,4) UNSIGNED",
		"0", "-0.01", "0.000000000000000000000000000001", "-1000000000.000000001", strings.Repeat("9", 65),
		"-"+strings.Repeat("9", 65), "$price"),
	kindsOf("FLOAT;DOUBLE;FLOAT(7,3);DOUBLE(20,5);FLOAT UNSIGNED", "0", "-0e0", "0.1", "1e0/3", "16777217", "1.17549435e-38",
		"1e-45", "3.402823466e38", "-1.7976931348623157e308", "4.9e-324", "0.30000000000000004"),
	kindsOf("BIT(1);BIT(7);BIT(8);BIT(9);BIT(33);BIT(64)", "0", "1", "b'101'", "9223372036854775808", "18446744073709551615"),
	kindsOf("ENUM('a','it''s','','2','é');ENUM("+members(300)+")", "1", "2", "3", "4", "5", "300", "'no member'"),
	kindsOf("SET('a','it''s','é');SET("+members(9)+");SET("+members(33)+");SET("+members(64)+")",
		"''", "1", "6", "257", "9223372036854775808", "18446744073709551615"),
	kindsOf("DATE;DATETIME;DATETIME(1);DATETIME(2);DATETIME(3);DATETIME(4);DATETIME(5);DATETIME(6)", "$time", "'0000-00-00'",
		"'2026-02-31 01:02:03.5'", "'2026-00-00'", "'0001-01-01'", "'1000-01-01'", "'9999-12-31 23:59:59.4'",
		"'0000-00-00 00:00:00.000001'"),
	kindsOf("TIMESTAMP NULL;TIMESTAMP(1) NULL;TIMESTAMP(3) NULL;TIMESTAMP(4) NULL;TIMESTAMP(6) NULL", "$time", "'0000-00-00'",
		"'1970-01-01 00:00:01'", "'2038-01-19 03:14:07.4'"),
	kindsOf("TIME;TIME(1);TIME(2);TIME(3);TIME(4);TIME(5);TIME(6)", "'00:00:00'", "'-838:59:59'", "'838:59:59'",
		"'-00:00:00.000001'", "'-00:00:00.5'", "'-01:02:03.040506'", "'25:00:00.999999'"),
	kindsOf("YEAR", "0", "1901", "2000", "2155"),
	kindsOf("CHAR(0);CHAR(10);CHAR(255) CHARSET utf8mb4;VARCHAR(63) CHARSET utf8mb4;VARCHAR(64) CHARSET utf8mb4;"+
		"VARCHAR(255) CHARSET latin1;VARCHAR(256) CHARSET latin1;CHAR(20) CHARSET utf8mb3;VARCHAR(30) CHARSET ascii;"+
		"VARCHAR(30) CHARSET sjis;CHAR(30) CHARSET gbk;VARCHAR(30) CHARSET big5;VARCHAR(30) CHARSET cp1251;CHAR(20) CHARSET ucs2;"+
		"CHAR(20) CHARSET utf16;VARCHAR(30) CHARSET utf16le;CHAR(70) CHARSET utf32;VARCHAR(30) COLLATE utf8mb4_bin;"+
		"TINYTEXT;TEXT CHARSET latin1;TEXT CHARSET utf16;MEDIUMTEXT;LONGTEXT",
		"$text", "$text", "$text", "'表ソ\\\\'", "'éÿ€я'", "REPEAT('é', 300)", "REPEAT('long ', 14000)"),
	kindsOf("BINARY(1);BINARY(16);BINARY(255);VARBINARY(255);VARBINARY(300);TINYBLOB;BLOB;MEDIUMBLOB;LONGBLOB", byteValues...),
	kindsOf("JSON;JSON;JSON;JSON", "$json", "$json", "$json", "JSON_OBJECT('d', CAST('2026-01-02' AS DATE))",
		"JSON_OBJECT('d', CAST('-01:02:03' AS TIME))", "JSON_ARRAY(REPEAT('x', 70000), 1.10)"),
	shapes("POINT", "POINT(0 0)", "POINT(-1.5 1e10)"),
	shapes("LINESTRING", "LINESTRING(0 0,1 1,2 0.1)"),
	shapes("POLYGON", "POLYGON((0 0,9 0,9 9,0 9,0 0),(1 1,2 1,2 2,1 1))"),
	shapes("MULTIPOINT", "MULTIPOINT(0 0,1 2)"),
	shapes("MULTILINESTRING", "MULTILINESTRING((0 0,1 1),(2 2,3 3))"),
	shapes("MULTIPOLYGON", "MULTIPOLYGON(((0 0,1 0,1 1,0 0)),((5 5,6 5,6 6,5 5)))"),
	shapes("GEOMETRYCOLLECTION;GEOMETRY", "GEOMETRYCOLLECTION(POINT(1 1),LINESTRING(0 0,1 1))", "GEOMETRYCOLLECTION EMPTY"),
)

// kinds returns the column types of a server. COMPRESSED is among the refused features.
func (s Server) kinds() []kind {
	list := slices.Clone(commonKinds)
	if s.MariaDB && s.Release >= 101000 {
		list = slices.Concat(list,
			kindsOf("UUID;UUID", "$uuid", "$uuid", "'00000000-0000-0000-0000-000000000000'", "'ffffffff-ffff-ffff-ffff-ffffffffffff'",
				"'12345678-1234-1234-8234-123456780000'"),
			kindsOf("INET4", "'0.0.0.0'", "'192.0.2.0'", "'255.255.255.255'", "'192.0.2.32'"),
			kindsOf("INET6", "'::'", "'::1'", "'2001:db8::'", "'::ffff:192.0.2.1'", "'2001:db8::2020'"))
	}
	switch {
	case s.MariaDB && s.Release >= 110700:
		list = append(list, kindsOf("VECTOR(2);VECTOR(2)", "VEC_FromText('[0,0]')", "VEC_FromText('[-1.5,3e38]')")...)
	case !s.MariaDB && s.Release >= 90000:
		list = append(list, kindsOf("VECTOR(2);VECTOR(9)", "STRING_TO_VECTOR('[0,0]')", "STRING_TO_VECTOR('[-1.5,3e38]')")...)
	}
	return list
}

// columns returns a table with columns of random types. One in four has no key.
func (g *generator) columns() subject {
	const lax = "SET sql_mode='ALLOW_INVALID_DATES'"
	all := g.server.kinds()
	definitions := []string{pick(g, []string{"id INT PRIMARY KEY", "id INT PRIMARY KEY", "id INT NOT NULL UNIQUE", "id INT"})}
	chosen := make([]kind, 1+g.IntN(18))
	for i := range chosen {
		chosen[i] = pick(g, all)
		definitions = append(definitions, fmt.Sprintf("c%d %s", i, chosen[i].definition))
	}
	value := func(i int) string {
		if g.IntN(8) == 0 {
			return "NULL"
		}
		return pick(g, chosen[i].values)
	}
	row := func(id string) string {
		values := []string{id}
		for i := range chosen {
			values = append(values, value(i))
		}
		return "INSERT INTO kinds VALUES (" + strings.Join(values, ", ") + ")"
	}
	update := func(where string) string {
		i := g.IntN(len(chosen))
		return fmt.Sprintf("UPDATE kinds SET c%d=%s%s", i, value(i), where)
	}
	s := subject{setup: []string{lax, "CREATE TABLE kinds (" + strings.Join(definitions, ", ") + ") $UTF",
		row("1"), row("2"), row("3"), row("4"), "SET sql_mode=DEFAULT"}}
	for _, statements := range [][]string{
		{row("$key")}, {update("")}, {update(" WHERE id=$id")}, {"DELETE FROM kinds WHERE id=$id"},
		{"UPDATE kinds SET id=id+10000 ORDER BY id DESC LIMIT 2"},
		{"BEGIN", row("$key"), update(" WHERE id=$key"), "DELETE FROM kinds WHERE id IN ($id, $key)", "COMMIT"},
		{"BEGIN", "DELETE FROM kinds", row("1"), row("2"), "COMMIT"},
	} {
		s.add("columns", "", append([]string{lax}, statements...))
	}
	return s
}
