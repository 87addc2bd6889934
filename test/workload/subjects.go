package workload

import (
	"embed"
	"slices"
	"strings"
)

//go:embed styles features
var files embed.FS

// subject is a group of tables with the transactions that change them.
type subject struct {
	setup           []string
	work, refusable []Transaction
}

func (s *subject) add(name, refusal string, statements []string) {
	first := slices.IndexFunc(statements, func(text string) bool { return !strings.HasPrefix(text, "SET ") })
	t := Transaction{Subject: name, Settings: statements[:first], Statements: statements[first:], Refusal: refusal}
	if refusal == "" {
		s.work = append(s.work, t)
	} else {
		s.refusable = append(s.refusable, t)
	}
}

// readSubjects returns what a file has for a server.
func readSubjects(file string, server Server) []subject {
	text, err := files.ReadFile(file)
	if err != nil {
		panic(err)
	}
	otherFlavor := "mariadb"
	if server.MariaDB {
		otherFlavor = "mysql"
	}
	var list []subject
	for _, whole := range strings.Split("\n"+string(text), "\n-- subject ")[1:] {
		heading, _, _ := strings.Cut(whole, "\n")
		common := strings.Fields(heading)
		if slices.Contains(common, otherFlavor) {
			continue
		}
		var s subject
		for part := range strings.SplitSeq(whole, "\n-- ") {
			line, body, _ := strings.Cut(part, "\n")
			words := strings.Fields(line)
			statements := strings.Split(strings.TrimSuffix(strings.TrimSpace(body), ";"), ";\n")
			switch {
			case slices.Contains(words, otherFlavor):
			case words[0] == "work":
				s.add(common[0], refusalIn(slices.Concat(words, common)), statements)
			default:
				s.setup = append(s.setup, statements...)
			}
		}
		list = append(list, s)
	}
	return list
}

func refusalIn(words []string) string {
	for _, word := range words {
		if cause, found := strings.CutPrefix(word, "refusal="); found {
			return cause
		}
	}
	return ""
}
