package scene

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Assessed returns the assessment of the current case.
func (b *Builder) Assessed() *assess.Cluster { return assess.Of(&b.Case) }

// PlanLines returns the plan as text, one line for each stage.
func PlanLines(stages []model.Stage) []string {
	var lines []string
	for _, s := range stages {
		lines = append(lines, s.String())
	}
	return lines
}

// Indent formats lines for a failure message.
func Indent(lines []string) string {
	text := ""
	for _, l := range lines {
		text += "  " + l + "\n"
	}
	return text
}

// Actions returns the kinds and the subjects of actions: "start_server a:3306, failover b:3306".
func Actions(list []advice.Action) string { return xslices.Join(list, ", ", advice.Action.String) }

// Commands returns the commands of all actions.
func Commands(list []advice.Action) string {
	return xslices.Join(xslices.Filter(list, func(a advice.Action) bool { return a.Command != "" }), "; ",
		func(a advice.Action) string { return a.Command })
}

// ActionText returns the sentences of all actions.
func ActionText(list []advice.Action) string { return xslices.Join(list, " ", advice.Action.Line) }

// Codes returns the code and the host of each finding.
func Codes(b *Builder) []string {
	var list []string
	for _, x := range diagnosis.Analyze(b.Assessed()) {
		code := string(x.Code)
		if x.Server != "" {
			code += " " + x.Server.Host()
		}
		list = append(list, code)
	}
	return list
}

// Readers formats the readers of a route: "b*2 c(leaving)".
func Readers(list []topology.Reader) string {
	var words []string
	for _, r := range list {
		note := ""
		if r.Leaving {
			note = "(leaving)"
		}
		words = append(words, strings.TrimSuffix(fmt.Sprintf("%s*%d", r.Addr.Host(), r.Weight), "*0")+
			note)
	}
	return strings.Join(words, " ")
}

// Decide returns the decision for a case.
func Decide(b *Builder) model.Decision {
	return explain.Examine(b.Assessed()).Decision
}

// Refused returns the rules of the refusals in a decision.
func Refused(d model.Decision) []string {
	var list []string
	for _, r := range d.Refusals {
		list = append(list, r.Rule)
	}
	return slices.Compact(list)
}

// Forcing returns the decision for a forced failover. It leaves no request in the case.
func (b *Builder) Forcing(to topology.Addr) model.Decision {
	defer func() { b.Case.Request = nil }()
	return explain.Examine(b.Ask(model.Request{ID: "r", Kind: model.KindFailover, Force: true, To: to}).
		Assessed()).Decision
}

// HasFinding reports whether a verdict contains a finding with this code.
func HasFinding(v *model.Examination, code model.Code) bool {
	return slices.ContainsFunc(v.Findings, func(x model.Finding) bool { return x.Code == code })
}

// ToJSON returns a value as indented JSON.
func ToJSON(v any) string {
	text, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		panic(err)
	}
	return string(text)
}
