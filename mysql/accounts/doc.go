// Package accounts knows the privileges that Remora needs. It compares them with the grants of an
// account, and creates the accounts for `remora init`. docs/reference/privileges.md has the
// statements.
package accounts
