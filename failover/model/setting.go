package model

import "fmt"

// SetMethod specifies which statement sets a variable.
type SetMethod string

// The statements for servers. The variables of ProxySQL always have an empty Method.
const (
	SetGlobal    SetMethod = "global"  // SET GLOBAL: until the next start of the server
	SetPersist   SetMethod = "persist" // SET PERSIST: also after the next start (MySQL)
	ResetPersist SetMethod = "reset"   // RESET PERSIST: the next start uses the option file again (MySQL)
)

// Setting is a variable with its new value.
type Setting struct {
	// Method specifies how the variable is set.
	Method SetMethod `json:"method,omitempty"`
	// Name is the name of the variable.
	Name string `json:"name"`
	// Value is the new value.
	Value string `json:"value,omitempty"`
}

// Statement returns the SQL statement for a server.
func (s Setting) Statement() string {
	switch s.Method {
	case SetPersist:
		return fmt.Sprintf("SET PERSIST %s = %s", s.Name, s.Value)
	case ResetPersist:
		return "RESET PERSIST IF EXISTS " + s.Name
	default:
		return fmt.Sprintf("SET GLOBAL %s = %s", s.Name, s.Value)
	}
}
