package sqltext

import (
	"regexp"
	"strings"
	"sync"
)

// An error of a server can quote a row, or a statement with a password, in any language. So these
// functions keep only what is known to have neither, and never search for the place of a value.

// Omitted stands for the part of an error that may contain values.
const Omitted = "[omitted, because it may contain data]"

// ErrorMessage returns the message with which a server has refused a login or a statement, if the
// message of that number is known to have no values.
func ErrorMessage(number int, text string) string {
	if text == "" || hasOnlyNames(number) {
		return text
	}
	return strings.TrimSpace(meanings[number] + " " + Omitted)
}

// meanings replace common messages that quote values.
var meanings = map[int]string{
	1062: "Duplicate entry", 1064: "You have an error in your SQL syntax", 1292: "Incorrect value",
	1470: "A string is too long",
}

// ReceiverError is [ErrorMessage] for the last error of an IO thread.
func ReceiverError(number int, text string) string {
	if isOfThread(number) {
		return text
	}
	return ErrorMessage(number, text)
}

// ApplierError returns the last error of an SQL thread up to the first word that is not known. The
// number proves little here, because a trigger can choose it, and the text also has all warnings.
func ApplierError(number int, text string) string {
	if isOfThread(number) && !aboutEvent.MatchString(text) {
		return text
	}
	known := applierWords().FindString(text)
	if known == text {
		return text
	}
	return known + Omitted
}

// aboutEvent matches the words around the error of an event. The servers do not translate them.
var aboutEvent = regexp.MustCompile(`Could not execute|on query\.|Query: ?'|executing row event|on opening tables`)

// applierWords matches a sequence of known phrases at the start of a text. NAME is that of a
// database, table, column or type. Compiling it would double the time that each command needs to
// start.
var applierWords = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(applierPattern) })

var applierPattern = `^(?:(?:` + strings.ReplaceAll(strings.Join([]string{
	`Coordinator stopped because there were error\(s\) in the worker\(s\)\. The most recent failure being:`,
	`Worker \d+ failed executing transaction '[\w:-]*' at (?:(?:source|master) log [^ ,]*, )?end_log_pos \d+[;.]`,
	`See error log and/or performance_schema\.replication_applier_status_by_worker table for more details about this ` +
		`failure or others, if any\.`,
	`Could not execute \w+ event on table [^;]{1,400};`,
	`Error_code: \d+;`,
	`handler error (?:HA_ERR_\w+|No Error!|\d+);`,
	`the event's (?:source|master) log [^ ,]*, end_log_pos \d+`,
	`Error '`,
	`Error executing row event: '`,
	`' on query\. Default database: NAME\. Query:`,
	`Can't find record in NAME,?`,
	`Duplicate entry`,
	`Cannot (?:add or update a child|delete or update a parent) row: a foreign key constraint fails`,
	`(?:Table|Database) NAME (?:doesn't exist|already exists|is read only)(?:'$)?`,
	`The table NAME is full,?`,
	`(?:Unknown (?:database|table|column)|Duplicate (?:column|key) name|Can't (?:create|drop) database) NAME`,
	`; database (?:exists|doesn't exist)`,
	`Operation (?:CREATE|ALTER|DROP|RENAME) (?:USER|ROLE) failed for NAME@NAME`,
	`Column \d+ of table NAME cannot be converted from type NAME to type NAME`,
	`(?:Lock wait timeout exceeded|Deadlock found when trying to get lock); try restarting transaction,?`,
	`(?:Query execution was interrupted|Connection was killed|Server shutdown in progress),?`,
	`XAER_DUPID: The XID already exists`,
	`[A-Z ,]+ command denied to user NAME@NAME for table NAME`,
	regexp.QuoteMeta(Omitted),
}, "|"), "NAME", `'[^']{0,400}'`) + `) *)*`
