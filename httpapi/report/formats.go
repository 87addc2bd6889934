package report

import (
	_ "embed" // for the templates
	htmltemplate "html/template"
	"io"
	"strings"
	"text/template"
	"unicode"
)

var (
	//go:embed report.md.tmpl
	markdownText string
	//go:embed report.html.tmpl
	htmlText string

	markdown = template.Must(template.New("report").Funcs(template.FuncMap{"text": escape, "code": code}).
			Parse(markdownText))
	html = htmltemplate.Must(htmltemplate.New("report").Parse(htmlText))
)

// Markdown writes the report as Markdown with tables.
func (r *Report) Markdown(w io.Writer) error { return r.write(w, markdown) }

// HTML writes the report as a page without scripts.
func (r *Report) HTML(w io.Writer) error { return r.write(w, html) }

// write removes control characters, because operators print reports to a terminal.
func (r *Report) write(w io.Writer, t interface {
	Execute(w io.Writer, data any) error
}) error {
	var b strings.Builder
	if err := t.Execute(&b, r); err != nil {
		return err
	}
	_, err := io.WriteString(w, strings.Map(func(c rune) rune {
		if c != '\n' && c != '\t' && (unicode.IsControl(c) || unicode.Is(unicode.Cf, c)) {
			return -1
		}
		return c
	}, b.String()))
	return err
}

// escape prevents that a text, such as the error of a server, changes the format.
var markdownEscapes = strings.NewReplacer(
	"\\", `\\`, "|", `\|`, "`", "\\`", "*", `\*`, "[", `\[`, "<", "&lt;", "\r", " ", "\n", " ",
)

func escape(s string) string { return markdownEscapes.Replace(s) }

// code indents a text, so that Markdown shows it unchanged.
func code(s string) string { return "    " + strings.ReplaceAll(strings.TrimSpace(s), "\n", "\n    ") }
