package importer

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/internal/textfile"
)

//nolint:gosec // names
const (
	userKey, passwordKey = "MySQLTopologyUser", "MySQLTopologyPassword"
	credentialsKey       = "MySQLTopologyCredentialsConfigFile"
	passwordVariable     = "REMORA_MYSQL_PASSWORD"
)

var (
	// reference finds ${NAME}. If a password contains it anywhere, orchestrator takes the whole
	// password from that variable. It expands no other setting.
	reference    = regexp.MustCompile(`\$\{(.*)\}`)
	variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
)

// account converts the account with which orchestrator logs in to the servers.
func (c *conversion) account() {
	login := setup.Account{User: c.text(userKey), Password: get[string](c.source, passwordKey)}
	file := c.text(credentialsKey)
	var fileError error
	if file != "" {
		var inFile setup.Account
		if inFile, fileError = c.readCredentials(file); fileError == nil {
			login = inFile
		}
	}
	variable := passwordVariable
	if found := reference.FindStringSubmatch(login.Password); found != nil {
		variable, login.Password = c.expand(found[1])
	}
	c.login.Login = login
	c.set("mysql.user", cmp.Or(login.User, "remora"), userKey)
	c.set("mysql.password", c.secret(variable), passwordKey)
	switch {
	case fileError != nil:
		c.note(Unsupported, fileError.Error()+"; set mysql.user", credentialsKey)
	case file != "":
		c.note(Converted, "mysql.user; set "+variable+" to the password", credentialsKey)
		c.override(credentialsKey, userKey, passwordKey)
	}
}

// expand returns the variable from which Remora will read the password, and the password.
func (c *conversion) expand(name string) (variable, password string) {
	if c.options.Getenv != nil {
		password = c.options.Getenv(name)
	}
	variable, shown := name, name
	if !variableName.MatchString(name) || name == tokenVariable { // such a name may be a part of a password
		variable, shown = passwordVariable, "that it names"
	}
	if password == "" {
		c.noLogin = fmt.Errorf("orchestrator takes its password from the environment variable %s, which is not set here",
			shown)
	}
	return variable, password
}

// readCredentials reads the section [client] of an option file. As in orchestrator, case does not
// matter in names, and the last value wins.
func (c *conversion) readCredentials(file string) (login setup.Account, err error) {
	raw, err := c.options.ReadFile(file)
	if err != nil {
		return login, fmt.Errorf("cannot read the credentials file: %w", err)
	}
	section := ""
	for line := range strings.Lines(textfile.Decode(raw)) {
		if header, isHeader := strings.CutPrefix(strings.TrimSpace(line), "["); isHeader {
			section, _, _ = strings.Cut(header, "]")
			continue
		}
		name, value, _ := strings.Cut(line, "=")
		if !strings.EqualFold(strings.TrimSpace(section), "client") {
			continue
		}
		switch strings.ToLower(strings.TrimSpace(name)) {
		case "user":
			login.User = optionValue(value)
		case "password":
			login.Password = optionValue(value)
		}
	}
	switch {
	case login.User == "":
		return login, errors.New("the credentials file has no user in its [client] section")
	case !textfile.IsText(login.User):
		return login, fmt.Errorf("the user in the credentials file: %w", textfile.ErrNotText)
	}
	return login, nil
}

var (
	quotedOption = regexp.MustCompile(`^(?:"((?:[^"\\]|\\.)*)"|'([^']*)')\s*(?:[#;].*)?$`)
	escapes      = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\n`, "\n", `\t`, "\t")
)

// optionValue removes the quotes and the comment from a value.
func optionValue(text string) string {
	text = strings.TrimSpace(text)
	if found := quotedOption.FindStringSubmatch(text); found != nil {
		return escapes.Replace(found[1]) + found[2]
	}
	if at := strings.IndexAny(text, "#;"); at >= 0 {
		text = text[:at]
	}
	return strings.TrimSpace(text)
}
