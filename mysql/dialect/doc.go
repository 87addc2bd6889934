// Package dialect contains the statements for MariaDB, MySQL 8.0 and MySQL 8.4, and reads their
// results.
//
// [Of] chooses the [Dialect] by the version of a server. This package sends nothing: it returns
// statements and converts results to a [Reading].
package dialect
