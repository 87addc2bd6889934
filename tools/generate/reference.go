package generate

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/remora-ha/remora/cli"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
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
func referencePages() (map[string]*page, error) {
	text, err := os.ReadFile("config.yaml")
	if err != nil {
		return nil, err
	}
	configuration, err := configurationPage(string(text))
	return map[string]*page{"configuration": configuration, "commands": commandsPage(), "messages": messagesPage()}, err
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
	p := newPage("Commands", "the help texts in cli", "The flag `--help` and the man pages explain each command and "+
		"flag, with examples. Every command accepts these flags:")
	fmt.Fprintf(p, "\n```text\n%s```\n", root.PersistentFlags().FlagUsagesWrapped(100))
	for _, g := range root.Groups() {
		p.heading(2, strings.TrimSuffix(g.Title, ":"))
		p.table("command", "purpose", "flags")
		for _, c := range root.Commands() {
			if c.GroupID == g.ID {
				p.command(c)
			}
		}
	}
	for _, c := range root.Commands() {
		if c.IsAdditionalHelpTopicCommand() && c.Long != "" {
			p.heading(2, c.CommandPath())
			fmt.Fprintf(p, "\n```text\n%s\n```\n", strings.TrimSpace(c.Long))
		}
	}
	return p
}

// command writes the rows of a command and its subcommands.
func (p *page) command(c *cobra.Command) {
	var flags []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			flags = append(flags, "`--"+f.Name+"`")
		}
	})
	if !c.HasSubCommands() || len(flags) > 0 {
		p.row("`"+strings.TrimSuffix(c.UseLine(), " [flags]")+"`", c.Short+".", strings.Join(flags, " "))
	}
	for _, sub := range c.Commands() {
		p.command(sub)
	}
}

// messagesPage has one section for each subject of the catalogue. The headings give the addresses
// that Subject.Anchor returns.
func messagesPage() *page {
	p := newPage("Messages", "failover/explain/catalogue", "`remora status` lists **findings**: problems that exist now. "+
		"`remora doctor` runs **checks** of settings. A **refusal** names the rule that prevents a request. Search this "+
		"page for a code, or run `remora explain CODE`.")
	list, priority := slices.Clone(diagnosis.Catalogue()), 0
	slices.SortStableFunc(list, func(a, b diagnosis.Problem) int { return cmp.Compare(a.Priority, b.Priority) })
	for _, f := range list {
		if f.Priority != priority {
			priority = f.Priority
			p.heading(2, fmt.Sprintf("Priority %d: %s", priority, diagnosis.PriorityMeaning(priority)))
		}
		p.subject(string(f.Code), f.Subject(), phrase.When(f.Recovery != "", "Remora starts a %s.", f.Recovery),
			phrase.When(f.Repaired, "Remora repairs this if the policy allows it."),
			phrase.When(len(f.Variants) > 0, "Its forms are %s.",
				xslices.Join(f.Variants, ", ", func(c model.Code) string { return "`" + string(c) + "`" })))
	}
	p.heading(2, "Other checks of the doctor")
	for _, c := range doctor.Catalogue() {
		if c.Subject().Finding == "" {
			p.subject("Check "+c.Name, c.Subject())
		}
	}
	p.heading(2, "Other refusals")
	for _, r := range catalogue.Rules() {
		if r.Finding == "" && r.Check == "" {
			p.subject("Refusal "+r.Rule, r)
		}
	}
	p.heading(2, "Actions")
	p.paragraph("Each step that `remora status` advises has one of these kinds, in `next.actions` of `--json`.")
	p.table("kind", "meaning", "cost")
	for _, k := range advice.Kinds() {
		meaning := cmp.Or(k.Meaning, strings.TrimSpace(strings.ReplaceAll(k.Text, "DETAIL", "")))
		p.row("`"+string(k.Kind)+"`", meaning, fmt.Sprintf("`%s`", k.Kind.Now().Cost))
	}
	return p
}

func (p *page) subject(heading string, s model.Problem, notes ...string) {
	for _, c := range doctor.Catalogue() {
		if c.Name == s.Check {
			notes = append(notes, phrase.When(s.Finding != "", "The check is `%s`.", c.Name),
				phrase.When(c.Fixable, "`remora doctor --fix` can correct this."))
		}
	}
	if s.Rule != "" {
		notes = append(notes, phrase.When(s.Finding+s.Check != "", "The refusal is `%s`.", s.Rule),
			phrase.When(s.IsWaivable, "Force overrides it."))
	}
	p.heading(3, heading)
	p.paragraph("%s %s %s", s.Meaning, s.Why, strings.Join(notes, " "))
	p.paragraph("**Remedy:** %s", s.Remedy)
}
