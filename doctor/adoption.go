package doctor

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
)

// Consent says what the caller of `remora cluster manage` does about the problems.
type Consent struct {
	// Corrects is true if it carries out the adoption.
	Corrects bool
	// IsDryRun is true before it has done so.
	IsDryRun bool
}

// willCorrect reports whether the correction of a finding is still to come. The variables of a
// server are set only when the cluster is managed.
func (c Consent) willCorrect(x *diagnostics.Finding) bool {
	return c.Corrects && (c.IsDryRun || (x.Fix != nil && x.Fix.Server != ""))
}

// Adopt divides the problems of an observed cluster by who corrects them, and returns the errors
// that prevent its management.
func Adopt(f *Facts, consent Consent) (a diagnostics.Adoption, refusals []model.Refusal) {
	findings := examine(f, true).Findings
	// Without a plugin or a privilege no failover works. The run after the dry run checks that again.
	lacksBasics := consent.IsDryRun && consent.Corrects && slices.ContainsFunc(findings, func(x diagnostics.Finding) bool {
		return x.Severity == diagnostics.Error && needsAdmin(&x)
	})
	for _, x := range findings {
		isCorrectable := x.Fix != nil || needsAdmin(&x)
		switch {
		case isSetByManage(&x), lacksBasics && (x.Check == "candidate" || x.Check == "preflight"):
			continue
		case x.Fix != nil:
			a.Fixes = append(a.Fixes, *x.Fix)
		case isCorrectable && !slices.ContainsFunc(a.AdminSteps, x.Advice.HasSameStatements):
			a.AdminSteps = append(a.AdminSteps, x.Advice)
		case !isCorrectable && x.Severity != diagnostics.Hint:
			a.Remaining = append(a.Remaining, x)
		}
		if isCorrectable && len(x.Advice.Options) > 0 && !isRepeatedAtStart(&x) {
			a.Remaining = append(a.Remaining, onlyOptions(x, x.Advice.Options...))
		}
		if x.Severity == diagnostics.Error && (!isCorrectable || !consent.willCorrect(&x)) {
			refusals = append(refusals, refuseToManage(&x, isCorrectable && !consent.Corrects))
		}
	}
	for _, x := range findings { // after a refusal, nobody runs the steps before the restart that an error may need
		if len(refusals) > 0 && x.Advice.Remedy == diagnostics.StartReadOnly {
			a.Remaining = append(a.Remaining, onlyOptions(x, "super_read_only = ON"))
		}
	}
	return a, refusals
}

// onlyOptions returns what remains of a finding after its correction: lines for the option file.
func onlyOptions(x diagnostics.Finding, lines ...string) diagnostics.Finding {
	x.Severity, x.Fix, x.Advice = diagnostics.Hint, nil, diagnostics.Advice{Options: lines}
	return x
}

// isSetByManage reports whether a finding is about a variable that each sidecar keeps in its proxy.
func isSetByManage(x *diagnostics.Finding) bool {
	return (x.Check == checkKills || x.Check == checkRetries) && x.Fix != nil
}

// isRepeatedAtStart reports whether Remora applies a fix again after each start of the server.
func isRepeatedAtStart(x *diagnostics.Finding) bool {
	return x.Check == condition.Durability && x.Fix != nil && x.Fix.Settings[0].Name == "sync_binlog"
}

// needsAdmin reports whether the statements of a finding need no decision, but more privileges than
// Remora has. Privileges that Remora can do without stay the choice of a person.
func needsAdmin(x *diagnostics.Finding) bool {
	switch x.Advice.Remedy {
	case diagnostics.InstallPlugin, diagnostics.StartReadOnly:
		return true
	case diagnostics.GrantPrivileges, diagnostics.RemoveLimits:
		return x.Severity == diagnostics.Error
	default:
		return false
	}
}

func refuseToManage(x *diagnostics.Finding, needsOnlyConsent bool) model.Refusal {
	remedy := "follow the advice of `remora doctor`, or run `remora cluster manage` with --force"
	if needsOnlyConsent {
		remedy = "run `remora cluster manage` in a terminal or with --yes, which corrects this"
	} else if assess.ConditionOf(x.Check).Kind != "" {
		remedy = "follow the advice of `remora doctor`"
	}
	return model.Refusal{Rule: model.RuleDoctor, Overridable: true, Title: "The doctor reports an error",
		Message: fmt.Sprintf("%s (%s)", x.Message, x.Location), Remedy: remedy}
}
