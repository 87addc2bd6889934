package stored

import (
	"errors"
	"fmt"
	"go/constant"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/tools/go/packages"
)

const module = "github.com/remora-ha/remora/"

// storedTypes names the type of each document that Remora stores, by the place where it is stored.
var storedTypes = map[string]string{
	"log":               "raft/ledger.Command",
	"snapshot":          "raft/ledger.State", // also a backup
	"node.json":         "raft/consensus.identity",
	"acknowledged.json": "failover/model/topology.Route",
	"clusters.json":     "sidecar/proxy.StoredSpecs",
	"override.json":     "failover/model/topology.Override",
	"proxysql.json":     "sidecar/proxy.reachedProxy",
	"lease.json":        "sidecar/lease.Record",
	"readings.json":     "sidecar/monitor.savedReading",
	"agent.json":        "sidecar/agent.agentIdentity",
	"sessions.json":     "httpapi/server.browserSession",
	"token role":        "httpapi/access.Role", // the ledger stores it as a string
	"kv":                "failover/model/topology.Document",
}

// A part is a field of a stored document, or one value of a field that is an enumeration. It has no
// name from the source code, so types can be renamed, moved and embedded.
type part struct {
	// line is "PATH TYPE" for a field, and "PATH = VALUE" for a value.
	line string
	// tags are those of the field and of the fields around it.
	tags []reflect.StructTag
}

// shape collects the parts of stored documents.
type shape struct {
	// values are the constants of each named type of the module.
	values map[string][]string
	parts  []part
	// open are the structs around the current field. A struct can contain itself.
	open []*types.Struct
}

// loadTypes returns the packages of the product, by their path in the module.
var loadTypes = sync.OnceValues(func() (map[string]*types.Package, error) {
	mode := packages.NeedName | packages.NeedTypes | packages.NeedSyntax // only the source has unexported names
	list, err := packages.Load(&packages.Config{Dir: "../..", Mode: mode},
		"./api/...", "./failover/...", "./httpapi/...", "./raft/...", "./sidecar/...")
	loaded := map[string]*types.Package{}
	for _, p := range list {
		loaded[strings.TrimPrefix(p.PkgPath, module)] = p.Types
		for _, problem := range p.Errors {
			err = errors.Join(err, problem)
		}
	}
	return loaded, err
})

// storedParts returns the parts of all documents in storedTypes.
func storedParts(t *testing.T) []part {
	t.Helper()
	loaded, err := loadTypes()
	if err != nil {
		t.Fatal(err)
	}
	s := shape{values: map[string][]string{}}
	for _, p := range loaded {
		for _, name := range p.Scope().Names() {
			if c, ok := p.Scope().Lookup(name).(*types.Const); ok {
				s.addConstant(c)
			}
		}
	}
	for _, place := range slices.Sorted(maps.Keys(storedTypes)) {
		pkg, name, _ := strings.Cut(storedTypes[place], ".")
		if loaded[pkg] == nil || loaded[pkg].Scope().Lookup(name) == nil {
			t.Fatalf("%s does not exist; correct its name in storedTypes", storedTypes[place])
		}
		s.add(place, loaded[pkg].Scope().Lookup(name).Type(), nil)
	}
	return s.parts
}

func (s *shape) addConstant(c *types.Const) {
	named, ok := types.Unalias(c.Type()).(*types.Named)
	if !ok || !strings.HasPrefix(named.String(), module) || named.Obj().Name() == "Duration" { // no enumeration
		return
	}
	value := c.Val().ExactString()
	if c.Val().Kind() == constant.String {
		value = constant.StringVal(c.Val())
	}
	s.values[named.String()] = append(s.values[named.String()], value)
}

// add adds a value of a type as encoding/json writes it.
func (s *shape) add(path string, t types.Type, tags []reflect.StructTag) {
	t = types.Unalias(t)
	if hasMethod(t, "MarshalText") || hasMethod(t, "MarshalJSON") {
		s.addField(path, "encoded "+strings.ToLower(t.(*types.Named).Obj().Name()), t, tags)
		return
	}
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		s.add(path, u.Elem(), tags)
	case *types.Slice:
		s.add(path+"[]", u.Elem(), tags)
	case *types.Map:
		s.add(path+"{key}", u.Key(), tags)
		s.add(path+"{}", u.Elem(), tags)
	case *types.Struct:
		s.parts = append(s.parts, part{line: path + " object", tags: tags})
		if !slices.Contains(s.open, u) {
			s.open = append(s.open, u)
			s.addFields(path, u, tags)
			s.open = s.open[:len(s.open)-1]
		}
	default:
		s.addField(path, u.String(), t, tags)
	}
}

func (s *shape) addFields(path string, t *types.Struct, tags []reflect.StructTag) {
	for i := range t.NumFields() {
		field, tag := t.Field(i), reflect.StructTag(t.Tag(i))
		name, _, _ := strings.Cut(tag.Get("json"), ",")
		inner, isStruct := field.Type().Underlying().(*types.Struct)
		switch tags := append(slices.Clip(tags), tag); {
		case field.Embedded() && isStruct && name == "":
			s.addFields(path, inner, tags)
		case field.Exported() && name == "":
			s.add(path+"."+field.Name(), field.Type(), tags)
		case field.Exported() && name != "-":
			s.add(path+"."+name, field.Type(), tags)
		}
	}
}

func (s *shape) addField(path, kind string, t types.Type, tags []reflect.StructTag) {
	s.parts = append(s.parts, part{line: path + " " + kind, tags: tags})
	for _, value := range s.values[t.String()] {
		s.parts = append(s.parts, part{line: fmt.Sprintf("%s = %s", path, value), tags: tags})
	}
}

func hasMethod(t types.Type, name string) bool {
	_, isNamed := t.(*types.Named)
	return isNamed && types.NewMethodSet(types.NewPointer(t)).Lookup(nil, name) != nil
}
