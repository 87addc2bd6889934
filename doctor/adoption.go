package doctor

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
)

// Consent says what the caller of `remora cluster manage` does about the problems.
type Consent struct {
	// Corrects is true if it carries out the adoption.
	Corrects bool
	// IsDryRun is true before it has done so.
	IsDryRun bool
}

// Adopt divides the problems of an observed cluster by who corrects them, and returns the errors
// that prevent its management.
func Adopt(f *Facts, consent Consent) (a diagnostics.Adoption, refusals []model.Refusal) {
	for _, x := range examine(f, true).Findings {
		isCorrectable := x.Fix != nil || needsAdmin(&x)
		switch {
		case isSetByManage(&x):
			continue
		case x.Fix != nil:
			a.Fixes = append(a.Fixes, *x.Fix)
		case isCorrectable && !slices.ContainsFunc(a.AdminSteps, x.Advice.HasSameStatements):
			a.AdminSteps = append(a.AdminSteps, x.Advice)
		case !isCorrectable && x.Severity != diagnostics.Hint:
			a.Remaining = append(a.Remaining, x)
		}
		if isCorrectable && len(x.Advice.Options) > 0 {
			a.Remaining = append(a.Remaining, diagnostics.Finding{Check: x.Check, Severity: diagnostics.Hint, Cluster: x.Cluster,
				Location: x.Location, Message: x.Message, Reason: x.Reason, Advice: diagnostics.Advice{Options: x.Advice.Options}})
		}
		isStillToCome := consent.IsDryRun || (x.Fix != nil && x.Fix.Server != "")
		if x.Severity == diagnostics.Error && (!isCorrectable || !consent.Corrects || !isStillToCome) {
			refusals = append(refusals, refuseToManage(&x, isCorrectable && !consent.Corrects))
		}
	}
	return a, refusals
}

// isSetByManage reports whether a finding is about a variable that each sidecar keeps in its proxy.
func isSetByManage(x *diagnostics.Finding) bool {
	return (x.Check == checkKills || x.Check == checkRetries) && x.Fix != nil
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
