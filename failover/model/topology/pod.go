package topology

import (
	"regexp"
	"strings"
)

// Pod is the Kubernetes pod of a sidecar, as "namespace/name". It is empty elsewhere.
type Pod string

var podPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}/[a-z0-9][a-z0-9.-]{0,252}$`)

// IsValid reports whether Kubernetes could have such a pod. Only then is it safe in a shell
// command.
func (p Pod) IsValid() bool { return podPattern.MatchString(string(p)) }

// Expand replaces POD and NAMESPACE in a command.
func (p Pod) Expand(command string) string {
	namespace, name, _ := strings.Cut(string(p), "/")
	return strings.NewReplacer("POD", name, "NAMESPACE", namespace).Replace(command)
}

// Sibling returns the pod with another name in the same namespace; empty if p is empty.
func (p Pod) Sibling(name string) Pod {
	namespace, _, isPod := strings.Cut(string(p), "/")
	if !isPod {
		return ""
	}
	return Pod(namespace + "/" + name)
}

// IsAgentName reports whether a node is an agent. The name of a voter has no dot.
func IsAgentName(node string) bool { return strings.Contains(node, ".") }
