package failover

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/topology"
)

// instruction is what an operator has to do. The text contains no measurements, so it stays the same
// while the situation does.
type instruction struct {
	text    string
	command string // for a shell; empty: there is none
}

func instruct(format string, args ...any) instruction {
	return instruction{text: fmt.Sprintf(format, args...)}
}

// instructCommand returns an instruction whose text quotes the command in place of COMMAND.
func instructCommand(command, format string, args ...any) instruction {
	return instruction{fmt.Sprintf(strings.Replace(format, "COMMAND", "`"+strings.ReplaceAll(command, "%", "%%")+"`", 1), args...), command}
}

// then appends another instruction. The first command remains.
func (r instruction) then(next instruction) instruction {
	return instruction{strings.TrimSpace(r.text + " " + next.text), cmp.Or(r.command, next.command)}
}

// withSQL adds the command that runs a statement on servers.
func (r instruction) withSQL(f *facts, statement string, servers ...topology.Addr) instruction {
	client := "mysql"
	if f.Primary != nil && f.Primary.State != nil && f.Primary.State.Flavor == "mariadb" {
		client = "mariadb"
	}
	var list []string
	for _, a := range servers {
		list = append(list, fmt.Sprintf("%s -h %s -P %d -e '%s'", client, a.Host(), a.Port(), statement))
	}
	r.command = strings.Join(list, " && ")
	return r
}

// withService adds the command that starts or restarts a service. It names the host, so that
// nobody runs it on another node by mistake.
func (r instruction) withService(node, verb, service string) instruction {
	r.command = fmt.Sprintf("ssh %s systemctl %s %s", node, verb, service)
	return r
}

// withRemedy returns the answer with an instruction.
func withRemedy(w Writes, r instruction) Writes {
	w.Remedy, w.Command = r.text, r.command
	return w
}
