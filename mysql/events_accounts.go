package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// eventAuthorsQuery lists the accounts and roles that can change events, with the patterns of
// their schemas. Remora and administrators gain nothing from the privileges of another definer.
const eventAuthorsQuery = "SELECT CONCAT(User, '@', Host), Db FROM mysql.db WHERE Event_priv = 'Y' UNION ALL" +
	" SELECT CONCAT(User, '@', Host), '%%' FROM mysql.user WHERE Event_priv = 'Y' AND Super_priv = 'N'" +
	" AND User <> %s LIMIT %d"

// eventAuthors contains these accounts by pattern. Each prefix of a pattern is a key too. Nil means
// that they are unknown.
type eventAuthors map[string][]string

func (a *actor) eventAuthors(ctx context.Context) eventAuthors {
	rows, err := a.session.List(ctx, 2, fmt.Sprintf(eventAuthorsQuery, sqltext.Quote(a.cfg.User), session.EventsLimit+1))
	if err != nil || len(rows) > session.EventsLimit {
		return nil
	}
	authors := eventAuthors{}
	for _, row := range rows {
		authors.add(row[0], row[1])
	}
	return authors
}

// withoutEscapes returns a pattern that matches at least the same schemas.
var withoutEscapes = strings.NewReplacer(`\_`, "_", `\`, "%")

func (x eventAuthors) add(account, pattern string) {
	key := ""
	for _, r := range withoutEscapes.Replace(strings.ToLower(pattern)) {
		key += string(r)
		if _, exists := x[key]; !exists {
			x[key] = nil
		}
		if r == '%' {
			break
		}
	}
	x[key] = append(x[key], account)
}

// mayReplace reports whether another account than its definer may be able to change an event.
func (x eventAuthors) mayReplace(e session.ScheduledEvent) bool {
	return x == nil || x.hasOther(e.Definer, "", []rune(strings.ToLower(e.Database)))
}

// hasOther searches the patterns that begin with a prefix and then match the rest of a schema.
func (x eventAuthors) hasOther(definer, prefix string, rest []rune) bool {
	isOther := func(account string) bool { return account != definer }
	accounts, exists := x[prefix]
	switch {
	case !exists && prefix != "":
		return false
	case slices.ContainsFunc(x[prefix+"%"], isOther):
		return true
	case len(rest) == 0:
		return slices.ContainsFunc(accounts, isOther)
	case rest[0] != '_' && x.hasOther(definer, prefix+string(rest[0]), rest[1:]):
		return true
	}
	return x.hasOther(definer, prefix+"_", rest[1:])
}

// ignoresReadOnly returns whether an event may write on a server that Remora has set read-only.
func (a *actor) ignoresReadOnly(ctx context.Context) func(session.ScheduledEvent) bool {
	query := a.session.Dialect.Texts().PrivilegedUsers
	if query == "" {
		return func(session.ScheduledEvent) bool { return false }
	}
	users, err := a.session.QueryOne(ctx, strings.ReplaceAll(query, whileWritable, "TRUE"))
	unquoted, isPrivileged := strings.NewReplacer("'", "", `\`, ""), map[string]bool{}
	for _, row := range users {
		isPrivileged[unquoted.Replace(row["grantee"])] = true
	}
	return func(e session.ScheduledEvent) bool {
		isRole := strings.HasSuffix(e.Definer, "@")
		return err != nil || isRole || isPrivileged[unquoted.Replace(e.Definer)]
	}
}
