package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/remora-ha/remora/httpapi/access"
)

// RoleTokens contains one API token for each role that programs use. All are optional.
type RoleTokens struct {
	Read  Secret `yaml:"read"`
	Agent Secret `yaml:"agent"`
	Drain Secret `yaml:"drain"`
}

// ReadRoleTokens returns the tokens by role. It returns an error if one is weak, or would have two
// roles.
func (a *API) ReadRoleTokens() (map[access.Role]string, error) {
	admin, _ := a.Token.Read() // it has its own check
	tokens, used := map[access.Role]string{}, []string{admin}
	secrets := map[access.Role]Secret{
		access.Read: a.RoleTokens.Read, access.Agent: a.RoleTokens.Agent, access.Drain: a.RoleTokens.Drain,
	}
	for _, role := range slices.Sorted(maps.Keys(secrets)) {
		if secrets[role] == (Secret{}) {
			continue
		}
		token, err := secrets[role].Read()
		if err := cmp.Or(err, access.CheckSecret(token)); err != nil {
			return nil, fmt.Errorf("%s: %w", role, err)
		}
		if slices.Contains(used, token) {
			return nil, fmt.Errorf("%s: another role has the same token; use a different one for each", role)
		}
		tokens[role], used = token, append(used, token)
	}
	return tokens, nil
}

func (c *Config) validateRoleTokens(report reportFunc) {
	tokens, err := c.API.ReadRoleTokens()
	if err != nil {
		report("api.role_tokens", "%v", err)
	}
	if len(tokens) > 0 && !c.authenticated() {
		report("api.role_tokens", "these tokens require `secret` or `tls`")
	}
}
