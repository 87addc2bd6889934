package cli

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// entry explains the code of a finding, a check or a refusal.
type entry struct {
	Code     string       `json:"code"`
	Variants []model.Code `json:"variants,omitempty"` // orchestrator's codes for forms of a finding
	Priority int          `json:"priority,omitempty"` // of a finding; 1 is the most urgent
	Meaning  string       `json:"meaning"`
	Reason   string       `json:"reason,omitempty"` // why the problem matters
	Remedy   string       `json:"remedy"`           // what the operator has to do
	Recovery model.Kind   `json:"recovery,omitempty"`
	Repaired bool         `json:"repaired,omitempty"` // Remora corrects it, if the policy allows that
	Fixable  bool         `json:"fixable,omitempty"`  // remora doctor --fix can correct it
	Forced   bool         `json:"forced,omitempty"`   // a forced request overrides this refusal

	group string // the heading of its group
	// otherCodes are those under which its subject also appears.
	otherCodes []string
	anchor     string // of its subject in the reference
}

// about adds the texts of the catalogue.
func (e entry) about(s model.Problem) entry {
	e.Meaning, e.Reason, e.Remedy = s.Meaning, s.Why, s.Remedy
	e.anchor = s.Anchor()
	codes := slices.Compact([]string{s.Finding, s.Check, s.Rule})
	e.otherCodes = slices.DeleteFunc(codes, func(code string) bool { return code == "" || code == e.Code })
	return e
}

// findingEntries explain the findings, the most urgent first.
func findingEntries() (list []entry) {
	for _, p := range diagnosis.Catalogue() {
		list = append(list, entry{
			Code: string(p.Code), Variants: p.Variants, Priority: p.Priority,
			Recovery: p.Recovery, Repaired: p.Repaired,
			group: fmt.Sprintf("Priority %d: %s", p.Priority, diagnosis.PriorityMeaning(p.Priority)),
		}.about(p.Subject()))
	}
	slices.SortStableFunc(list, func(a, b entry) int { return cmp.Compare(a.Priority, b.Priority) })
	return list
}

// checkEntries explain the checks of the doctor.
func checkEntries() (list []entry) {
	for _, c := range doctor.Catalogue() {
		list = append(list, entry{Code: c.Name, Fixable: c.Fixable, group: c.Area}.about(c.Subject()))
	}
	return list
}

// refusalEntries explain the rules of refusals.
func refusalEntries() []entry {
	return xslices.Map(catalogue.Rules(), func(r model.Problem) entry { return entry{Code: r.Rule, Forced: r.IsWaivable}.about(r) })
}

// catalogueTopics are the help topics that list entries.
func (a *app) catalogueTopics() []*cobra.Command {
	return []*cobra.Command{
		a.catalogueTopic("findings", "What each finding means, and what to do", findingEntries),
		a.catalogueTopic("checks", "What `remora doctor` checks, and how to fix problems", checkEntries),
		a.catalogueTopic("refusals", "Why Remora refuses a request, and what to do", refusalEntries),
	}
}

func (a *app) catalogueTopic(name, short string, entries func() []entry) *cobra.Command {
	c := &cobra.Command{Use: name, Short: short}
	c.SetHelpFunc(func(c *cobra.Command, _ []string) {
		list := entries()
		if err := a.give(list, func(p *page) { viewEntries(p, list) }); err != nil {
			c.PrintErrln(err)
		}
	})
	return c
}

func (a *app) explainCommand() *cobra.Command {
	return &cobra.Command{
		Use: "explain CODE", Short: "Explain a finding, a doctor check or why a request was refused",
		Example: "  remora explain DeadMaster\n  remora explain proxy_login", Args: takes("CODE"),
		RunE: func(_ *cobra.Command, args []string) error {
			// A refusal is more urgent than a check with the same name.
			list := slices.DeleteFunc(slices.Concat(findingEntries(), refusalEntries(), checkEntries()),
				func(e entry) bool {
					isAsked := func(code model.Code) bool { return strings.EqualFold(string(code), args[0]) }
					return !isAsked(model.Code(e.Code)) && !slices.ContainsFunc(e.Variants, isAsked)
				})
			if len(list) == 0 {
				return fmt.Errorf("unknown code %q\nfor a list, run `remora help findings`, `remora help checks` or `remora help "+
					"refusals`", args[0])
			}
			return a.give(list, func(p *page) {
				viewEntries(p, list)
				p.wrapped(4, cell{"Also", plain}, plain, strings.Join(list[0].otherCodes, ", "))
				p.say(4, dim, "See  %sreference/messages.md#%s", documentation, list[0].anchor)
			})
		},
	}
}

// terminalWidth returns the columns of the terminal; 0 if stdout is no terminal.
func (a *app) terminalWidth() int {
	f, isFile := a.out.(*os.File)
	if !isFile {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// columns returns the width of the terminal; 100 if stdout is no terminal.
func (a *app) columns() int { return cmp.Or(a.terminalWidth(), 100) }

// viewEntries lists entries below the headings of their groups.
func viewEntries(p *page, list []entry) {
	group := ""
	for _, e := range list {
		if e.group != group {
			group = e.group
			p.heading("%s", group)
		}
		p.row(2, cell{e.Code, warn}, cell{e.remora(), dim})
		for _, x := range []struct{ label, text string }{{"", e.Meaning}, {"Why", e.Reason}, {"Do", e.Remedy}} {
			p.wrapped(4, cell{phrase.When(x.label != "", "%-4s", x.label), plain}, plain, x.text)
		}
	}
}

// remora describes what Remora can do about a problem or a refusal.
func (e entry) remora() string {
	switch {
	case e.Recovery != "":
		return fmt.Sprintf("(Remora starts a %s)", e.Recovery)
	case e.Repaired:
		return "(Remora repairs this if the policy allows it)"
	case e.Fixable:
		return "(remora doctor --fix)"
	case e.Forced:
		return "(a forced switchover or failover overrides this refusal)"
	}
	return ""
}
