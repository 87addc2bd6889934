package assess

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Instruction is what an operator has to do. The text contains no measurements, so it stays the
// same while the situation does.
type Instruction struct {
	Text    string
	Command string // for a shell; empty: there is none
	// LastResort is a command that can lose data. It is for the case that the first advice fails.
	LastResort string
}

// Instruct formats an instruction without a command.
func Instruct(format string, args ...any) Instruction {
	return Instruction{Text: fmt.Sprintf(format, args...)}
}

// InstructCommand returns an instruction whose text quotes the command in place of COMMAND.
func InstructCommand(command, format string, args ...any) Instruction {
	format = strings.Replace(format, "COMMAND", "`"+strings.ReplaceAll(command, "%", "%%")+"`", 1)
	return Instruction{Text: fmt.Sprintf(format, args...), Command: command}
}

// Then appends another instruction. The first command remains.
func (r Instruction) Then(next Instruction) Instruction {
	if strings.Contains(r.Text, next.Text) { // several proxies may need the same
		return r
	}
	return Instruction{strings.TrimSpace(r.Text + " " + next.Text), cmp.Or(r.Command, next.Command),
		cmp.Or(r.LastResort, next.LastResort)}
}

// Else appends an instruction whose command is the last resort.
func (r Instruction) Else(last Instruction) Instruction {
	return r.Then(Instruction{Text: last.Text, LastResort: last.Command})
}

// WithSQL adds the command that runs a statement on servers.
func (r Instruction) WithSQL(c *Cluster, statement string, servers ...topology.Addr) Instruction {
	r.Command = cmp.Or(xslices.Join(servers, " && ", func(a topology.Addr) string {
		return fmt.Sprintf("%s -h %s -P %d -e '%s'", c.Traits.Client, a.Host(), a.Port(), statement)
	}), r.Command)
	return r
}

// withService adds the command that starts or restarts a service. It names the host, so that
// nobody runs it on another node by mistake.
func (r Instruction) withService(p topology.Proxy, verb, service string) Instruction {
	if !p.Agent { // its name is no host name, and it may run in a container
		r.Command = fmt.Sprintf("ssh %s systemctl %s %s", p.Node, verb, service)
	}
	return r
}

// Precondition is a Check with the refusal that it causes if it fails.
type Precondition struct {
	failover.Check
	Refusal failover.Refusal
}

// MetCheck returns a precondition that holds.
func MetCheck(name, sentence string, args ...any) Precondition {
	return Precondition{Check: failover.Check{Name: name, OK: true, Message: fmt.Sprintf(sentence, args...)}}
}

// FailedCheck returns a precondition that fails with a refusal.
func FailedCheck(name string, r failover.Refusal) Precondition {
	return Precondition{Check: failover.Check{Name: name, Message: r.Message}, Refusal: r}
}

// AdviseApplying is the remedy for [MustApplyFirst].
func AdviseApplying(replica *Server) string {
	const page = "See docs/how-to/replication.md#a-replica-must-apply-its-relay-log-first"
	src := replica.Channel()
	switch {
	case src.SQL == topology.ThreadYes:
		return fmt.Sprintf("wait until %s has applied its relay log. %s", replica.Addr, page)
	case replica.IsDelayed(): // it may have been stopped to keep data that the others have deleted
		return fmt.Sprintf("find out why the delayed replica %s was stopped before you start it. %s", replica.Addr, page)
	}
	return fmt.Sprintf("start only the SQL thread on %s%s, and wait until it has applied its relay log. %s",
		replica.Addr, phrase.When(src.SQLErrno != 0, " after you have fixed error %d", src.SQLErrno), page)
}
