package schemas

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/cli"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/kind"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// page is a generated page of the reference.
type page struct{ bytes.Buffer }

func newPage(title, source, introduction string) *page {
	p := &page{}
	fmt.Fprintf(p, "<!-- `make generate` writes this page from %s. -->\n\n# %s\n", source, title)
	p.paragraph("%s", introduction)
	return p
}

// paragraph writes a text in lines of at most 100 characters; nothing if it is empty.
func (p *page) paragraph(format string, args ...any) {
	column := 0
	for word := range strings.FieldsSeq(linked(fmt.Sprintf(format, args...))) {
		if column == 0 || column+1+len(word) > 100 {
			column = -1
			p.WriteByte('\n')
		} else {
			p.WriteByte(' ')
		}
		column += 1 + len(word)
		p.WriteString(word)
	}
	if column > 0 {
		p.WriteByte('\n')
	}
}

func (p *page) heading(level int, text string) {
	fmt.Fprintf(p, "\n%s %s\n", strings.Repeat("#", level), text)
}

func (p *page) table(head ...string) {
	fmt.Fprintf(p, "\n| %s |\n|%s\n", strings.Join(head, " | "), strings.Repeat("---|", len(head)))
}

func (p *page) row(cells ...string) {
	for _, c := range cells {
		fmt.Fprintf(p, "| %s ", strings.NewReplacer("|", `\|`, "\n", " ").Replace(linked(c)))
	}
	p.WriteString("|\n")
}

var mention = regexp.MustCompile(`docs/((?:[\w-]+/)?([\w-]+\.md)(?:#[\w-]+)?)`)

// linked makes links of the names of pages.
func linked(text string) string { return mention.ReplaceAllString(text, "[$2](../$1)") }

// referencePages returns the pages by their names.
func referencePages(openAPI []byte) (map[string]*page, error) {
	text, err := os.ReadFile("config.yaml")
	if err != nil {
		return nil, err
	}
	configuration, err := configurationPage(string(text))
	routes, routesErr := routesPage(openAPI)
	return map[string]*page{"configuration": configuration, "commands": commandsPage(), "findings": findingsPage(),
		"checks": checksPage(), "actions": actionsPage(), "refusals": refusalsPage(), "api-routes": routes}, cmp.Or(err, routesErr)
}

// keyLine matches a key of config.yaml. Keys that need a file are commented out.
var keyLine = regexp.MustCompile(`^( *)(- |# )?([\w-]+):(?: (.*?))??(?: # (Example|Required))?$`)

func configurationPage(text string) (*page, error) {
	p := newPage("Configuration", "config.yaml", "This page describes every key. Write durations as `250ms`, `10s`, `5m` "+
		"or `2h`. Write each secret as `{file: PATH}` or `{env: NAME}`. docs/operate/configure.md explains how to choose "+
		"the values, and [config.yaml](../../config.yaml) shows all keys in one file.")
	var keys []string // the path; each level is indented by two spaces
	comment := ""
	for n, line := range strings.Split(text, "\n") {
		m := keyLine.FindStringSubmatch(line)
		if m == nil || (m[2] == "# " && m[5] == "") {
			if words, isComment := strings.CutPrefix(strings.TrimSpace(line), "#"); isComment {
				comment += words
			} else {
				comment = ""
			}
			continue
		}
		level := len(m[1]) / 2
		if keys = keys[:level]; m[2] == "- " {
			keys = append(keys, "[]")
		}
		keys = append(keys, m[3])
		if comment = strings.TrimSpace(comment); comment != "" {
			if !strings.HasSuffix(comment, ".") {
				return nil, fmt.Errorf("config.yaml:%d: the comment of %s is not a complete sentence", n+1, m[3])
			}
			p.key(keys, m[4], m[5], comment)
		}
		comment = ""
	}
	return p, nil
}

func (p *page) key(keys []string, value, mark, meaning string) {
	name := strings.NewReplacer(".[]", "[]", "clusters.main", "clusters.NAME").Replace(strings.Join(keys, "."))
	if value != "" {
		value = "`" + value + "`"
		value = map[string]string{"": value, "Example": "For example " + value,
			"Required": "Required, for example " + value}[mark]
	}
	if len(keys) > 1 {
		p.row("`"+name+"`", value, meaning)
		return
	}
	p.heading(2, name)
	if p.paragraph("%s", meaning); value == "" && name != "commands" {
		p.table("key", "default", "meaning")
	} else if value != "" {
		p.paragraph("%s%s.", phrase.When(mark == "", "The default is "), value)
	}
}

func commandsPage() *page {
	root := cli.Commands()
	p := newPage("Commands", "the help texts in cli", "The same text is available through `--help` "+
		"and in the man pages. Every command accepts these flags:")
	fmt.Fprintf(p, "\n```text\n%s```\n", root.PersistentFlags().FlagUsagesWrapped(100))
	var describe func(c *cobra.Command)
	describe = func(c *cobra.Command) {
		p.heading(2, c.CommandPath())
		p.paragraph("%s.", c.Short)
		var parts []string
		if c.Runnable() {
			parts = append(parts, c.UseLine())
		}
		parts = append(parts, c.Long, c.LocalFlags().FlagUsagesWrapped(100), phrase.When(c.Example != "", "Examples:\n%s",
			c.Example))
		parts = slices.DeleteFunc(parts, func(s string) bool { return s == "" })
		if len(parts) > 0 {
			fmt.Fprintf(p, "\n```text\n%s\n```\n", strings.TrimRight(strings.ReplaceAll(strings.Join(parts, "\n\n"), "\n\n\n",
				"\n\n"), "\n"))
		}
		for _, sub := range c.Commands() {
			describe(sub)
		}
	}
	for _, c := range root.Commands() {
		describe(c)
	}
	return p
}

func findingsPage() *page {
	p := newPage("Findings", "the catalogue in failover/explain/catalogue", "A finding is a problem that exists now. `remora "+
		"status` lists the findings, and `remora explain CODE` prints these texts. Priority 1 is the most urgent.")
	list, priority := slices.Clone(kind.Catalogue()), 0
	slices.SortStableFunc(list, func(a, b diagnosis.Problem) int { return cmp.Compare(a.Priority, b.Priority) })
	for _, f := range list {
		if f.Priority != priority {
			priority = f.Priority
			p.heading(2, fmt.Sprintf("Priority %d: %s", priority, diagnosis.PriorityMeaning(priority)))
		}
		p.heading(3, string(f.Code))
		p.paragraph("%s %s %s", explanation(f.Subject()), phrase.When(f.Recovery != "", "Remora starts a %s.", f.Recovery),
			phrase.When(f.Repaired, "Remora repairs this if the policy allows it."))
		p.paragraph("**What to do:** %s", f.Subject().Remedy)
		if len(f.Variants) > 0 {
			p.paragraph("Like orchestrator, Remora uses these codes for forms of this problem: %s.",
				xslices.Join(f.Variants, ", ", func(c model.Code) string { return "`" + string(c) + "`" }))
		}
	}
	return p
}

func actionsPage() *page {
	p := newPage("Actions", "the table in failover/model/advice", "Each step that `remora status` advises has one of these "+
		"kinds. Programs can read it from `next.actions` in `remora status --json`. Remora advises its own commands for "+
		"failovers, switchovers, replicas and rejoins only if it would accept them now.")
	for _, k := range advice.Kinds() {
		p.heading(2, string(k.Kind))
		p.paragraph("%s Cost: `%s`.", cmp.Or(k.Meaning, strings.TrimSpace(strings.ReplaceAll(k.Text, "DETAIL", ""))),
			k.Kind.Now().Cost)
		if k.Command != "" {
			fmt.Fprintf(p, "\n```text\n%s\n```\n", k.Command)
		}
		if k.PodCommand != "" {
			p.paragraph("On Kubernetes, the command is `%s`.", k.PodCommand)
		}
	}
	return p
}

func checksPage() *page {
	p := newPage("Checks of the doctor", "the catalogue in failover/explain/catalogue",
		"`remora doctor` finds settings that would "+
			"affect a failover. docs/operate/monitoring.md#the-doctor explains its report.")
	area := ""
	for _, c := range doctor.Catalogue() {
		if c.Area != area {
			area = c.Area
			p.heading(2, area)
		}
		p.heading(3, c.Name)
		p.paragraph("%s %s", c.Subject().Meaning, c.Subject().Why)
		p.paragraph("**What to do:** %s %s", c.Subject().Remedy,
			phrase.When(c.Fixable, "`remora doctor --fix` can correct this."))
	}
	return p
}

func refusalsPage() *page {
	p := newPage("Refusals", "the catalogue in failover/explain/catalogue",
		"When Remora refuses a failover or a request, it names "+
			"one of these rules.")
	for _, r := range promotion.Rules() {
		p.heading(2, r.Name)
		p.paragraph("%s %s", explanation(r.Subject()),
			phrase.When(r.Overridable, "A forced switchover or failover overrides this rule."))
		p.paragraph("**What to do:** %s", r.Subject().Remedy)
	}
	return p
}

// schema is the part of a JSON Schema that the reference shows.
type schema struct {
	Ref         string `json:"$ref"`
	Type        string
	Description string
	Items       *schema
	AnyOf       []*schema
	Properties  map[string]*schema
}

// UnmarshalJSON also accepts `true`, the schema of any value.
func (s *schema) UnmarshalJSON(text []byte) error {
	type plain schema
	if string(text) == "true" {
		return nil
	}
	return json.Unmarshal(text, (*plain)(s))
}

func (s *schema) String() string {
	switch {
	case s.Ref != "":
		return fmt.Sprintf("[%s](#%s)", path.Base(s.Ref), strings.ToLower(path.Base(s.Ref)))
	case s.Items != nil:
		return "list of " + s.Items.String()
	case len(s.AnyOf) > 0:
		return s.AnyOf[0].String() + " or null"
	}
	return cmp.Or(s.Type, "any")
}

type body struct {
	Content map[string]struct{ Schema *schema }
}

func (b body) String() string {
	for media, c := range b.Content { // it has one
		return cmp.Or(phrase.When(media != "application/json", "`%s`", media), c.Schema.String())
	}
	return "none"
}

var sentences = regexp.MustCompile(`(?s)^[A-Z].*\.$`)

func routesPage(openAPI []byte) (*page, error) {
	var document struct {
		Paths map[string]map[string]struct {
			RequestBody body
			Responses   map[string]body
		}
		Components struct{ Schemas map[string]*schema }
	}
	if err := json.Unmarshal(openAPI, &document); err != nil {
		return nil, err
	}
	p := newPage("Routes and types of the API", "api/openapi.json", "This page lists every route below `/v1` and every "+
		"field. docs/reference/api.md explains authentication, errors, and the meaning of the answers.")
	p.heading(2, "Routes")
	p.table("route", "purpose", "role", "query parameters", "request", "answer")
	for _, o := range api.Endpoints() {
		method, route, _ := strings.Cut(o.Pattern, " ")
		d := document.Paths[route][strings.ToLower(method)]
		p.row("`"+o.Pattern+"`", o.Summary+".", roleOf(o), strings.ReplaceAll(o.Query, " ", ", "), d.RequestBody.String(),
			d.Responses["200"].String())
	}
	p.heading(2, "Types")
	var faults []error
	for _, name := range slices.Sorted(maps.Keys(document.Components.Schemas)) {
		s := document.Components.Schemas[name]
		p.heading(3, name)
		if p.paragraph("%s", s.Description); len(s.Properties) > 0 {
			p.table("field", "type", "meaning")
		}
		for _, field := range slices.Sorted(maps.Keys(s.Properties)) {
			f := s.Properties[field]
			if len(f.AnyOf) > 0 {
				f.Description = f.AnyOf[0].Description
			}
			if !sentences.MatchString(f.Description) {
				faults = append(faults, fmt.Errorf("the comment of %s.%s is not a complete sentence", name, field))
			}
			p.row("`"+field+"`", f.String(), f.Description)
		}
	}
	return p, errors.Join(faults...)
}

func explanation(s catalogue.Subject) string { return strings.TrimSpace(s.Meaning + " " + s.Why) }
