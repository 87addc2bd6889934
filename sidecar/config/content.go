package config

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/internal/textfile"
)

// Content is the text of a configuration file.
type Content struct {
	file, text string
	// isSavedCopy marks the copy of the last valid configuration. It is stored data, possibly of an
	// older version: it has no limits, and keeps what that version accepted.
	isSavedCopy bool
}

// NewContent returns the content for the bytes of a file. `file` only appears in errors.
func NewContent(file string, raw []byte) *Content {
	return &Content{file: file, text: textfile.Decode(raw)}
}

func readFile(file string) (*Content, error) {
	text, err := textfile.Read(file, MaxFileSize)
	if err != nil {
		return nil, err
	}
	return &Content{file: file, text: text}, nil
}

// document parses the text, and replaces its aliases and merge keys. The error is one after which
// nothing else can be checked. The document lists the others.
func (c *Content) document() (*document, error) {
	if err := c.checkSeparators(); err != nil {
		return nil, err
	}
	root, err := c.parseYAML()
	if err != nil {
		return nil, err
	}
	if err := c.checkExpansion(root); err != nil {
		return nil, err
	}
	doc := &document{Content: c, secretFiles: map[string]string{}}
	doc.root = doc.expand(root, "")
	return doc, c.checkInheritance(doc.root)
}

// parseYAML returns the one document of the text that is not empty.
func (c *Content) parseYAML() (root *yaml.Node, err error) {
	// The parser refuses invalid bytes even in comments. [document.expand] finds them in values.
	dec := yaml.NewDecoder(strings.NewReader(strings.ToValidUTF8(c.text, string(unicode.ReplacementChar))))
	for {
		var doc yaml.Node
		switch err := dec.Decode(&doc); {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, fmt.Errorf("%s: the file is empty; see the example config.yaml in the documentation", c.file)
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, c.syntaxError(err)
		case isNull(doc.Content[0]):
			continue
		case root != nil:
			return nil, fmt.Errorf("%s:%d: a second YAML document starts here (after ---); only one is allowed", c.file,
				doc.Line)
		}
		root = doc.Content[0]
	}
}

var (
	yamlLine = regexp.MustCompile(`^yaml: line (\d+): `)
	// yamlGrammar matches errors whose line number yaml.v3 counts from 0 instead of 1.
	yamlGrammar = regexp.MustCompile(`did not find expected (node content|key|'|,|<)`)
	// yamlControl matches the characters that YAML forbids. The error of yaml.v3 has no line.
	yamlControl = regexp.MustCompile(`[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x{84}\x{86}-\x{9f}\x{fffe}\x{ffff}]`)
)

// syntaxError changes an error of yaml.v3 to the format of all other errors.
func (c *Content) syntaxError(err error) error {
	file, text := c.file, err.Error()
	if at := yamlControl.FindStringIndex(c.text); at != nil && strings.Contains(text, "control characters") {
		return fmt.Errorf("%s:%d: found the control character %+q; remove it, and save the file as UTF-8", file,
			1+strings.Count(c.text[:at[0]], "\n"), c.text[at[0]:at[1]])
	}
	if strings.HasPrefix(text, "yaml: unknown anchor") {
		// The error of the parser contains the name, which could be a secret at the wrong place.
		return fmt.Errorf("%s: invalid YAML: a value starts with * but is not an alias; put it in quotes", file)
	}
	line := 1 // the parser omits the number of the first line
	if m := yamlLine.FindStringSubmatch(text); m != nil {
		line, _ = strconv.Atoi(m[1])
		if yamlGrammar.MatchString(text) {
			line++
		}
		text = text[len(m[0]):]
	}
	return fmt.Errorf("%s:%d: not YAML: %s", file, line, strings.TrimPrefix(text, "yaml: "))
}
