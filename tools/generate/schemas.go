// Package generate generates the OpenAPI document, the JSON Schema of the configuration, and the
// pages of the reference. `make generate` writes them, and the types of the web UI.
package generate

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"reflect"
	"regexp"
	"strings"

	"github.com/invopop/jsonschema"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/sidecar/config"
)

type object = map[string]any

// Files returns the contents of the generated files by their path in the repository. The working
// directory must be the root of the repository, because descriptions come from the Go comments.
func Files() (map[string][]byte, error) {
	comments := &jsonschema.Reflector{}
	for _, dir := range []string{"api", "failover", "sidecar/config"} {
		if err := comments.AddGoComments("github.com/remora-ha/remora", dir); err != nil {
			return nil, fmt.Errorf("read the comments in %s: %w", dir, err)
		}
	}
	files := map[string][]byte{}
	for name, document := range map[string]any{
		"api/openapi.json": openAPI(reflector(comments.CommentMap)), "config.schema.json": configSchema(reflector(comments.CommentMap)),
		"packaging/chart/values.schema.json": chartSchema(),
	} {
		text, err := json.MarshalIndent(document, "", "  ")
		if err != nil {
			return nil, fmt.Errorf("encode %s: %w", name, err)
		}
		files[name] = append(text, '\n')
	}
	files["api/openapi.json"] = []byte(strings.ReplaceAll(string(files["api/openapi.json"]), "#/$defs/",
		"#/components/schemas/"))
	alerts, err := os.ReadFile("examples/prometheus/alerts.yml")
	if err != nil {
		return nil, err
	}
	files["packaging/chart/alerts.yml"] = append([]byte("# `make generate` copies this file from examples/prometheus.\n"), alerts...)
	pages, err := referencePages()
	if err != nil {
		return nil, err
	}
	for name, p := range pages {
		files["docs/reference/"+name+".md"] = p.Bytes()
	}
	return files, nil
}

// prefixes make the names of types unique that several packages use.
var prefixes = map[string]string{"advice": "Advice", "diagnostics": "Doctor", "topology": "Topology",
	"policy": "Policy", "event": "Remora",
	"access": "Access", "consul": "Consul", "consulhttp": "Consul"}

// schemaNames are the names that differ from those in Go. TypeScript has its own type Record, and
// clients know a saved file by the name of /v1/rescued.
var schemaNames = map[string]string{"Record": "ServerRecord", "SavedFile": "Rescued"}

func reflector(comments map[string]string) *jsonschema.Reflector {
	named := map[string]reflect.Type{}
	return &jsonschema.Reflector{
		Anonymous: true, CommentMap: comments,
		Namer: func(t reflect.Type) string {
			prefix := prefixes[path.Base(t.PkgPath())]
			if t.Name() == "" {
				return ""
			}
			name := prefix + strings.TrimPrefix(t.Name(), prefix)
			name = cmp.Or(schemaNames[name], name)
			if other, ok := named[name]; ok && other != t {
				panic(fmt.Sprintf("%v and %v have the same name in the schema", t, other))
			}
			named[name] = t
			return name
		},
		Mapper: func(t reflect.Type) *jsonschema.Schema {
			if t.PkgPath() != "time" && reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
				return &jsonschema.Schema{Type: "string"}
			}
			return nil
		},
	}
}

func configSchema(r *jsonschema.Reflector) *jsonschema.Schema {
	r.FieldNameTag, r.RequiredFromJSONSchemaTags, r.ExpandedStruct = "yaml", true, true
	s := r.Reflect(config.Config{})
	s.Title = "Configuration of Remora"
	for key := s.Properties.Oldest(); key != nil; key = key.Next() {
		key.Value = orNull(key.Value) // YAML: a key with only comments below it
	}
	for _, d := range s.Definitions {
		for key := d.Properties.Oldest(); key != nil; key = key.Next() {
			if key.Key == "tls" {
				key.Value = orNull(key.Value)
			}
		}
	}
	return s
}

func orNull(s *jsonschema.Schema) *jsonschema.Schema {
	return &jsonschema.Schema{AnyOf: []*jsonschema.Schema{s, {Type: "null"}}}
}

// allowNull marks the fields that Go encodes as null: nil pointers, slices and maps without
// omitempty.
func allowNull(t reflect.Type, s *jsonschema.Schema) {
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		kind := f.Type.Kind()
		mayBeNil := kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map
		if p, ok := s.Properties.Get(name); ok && options == "" && p.AnyOf == nil && mayBeNil {
			s.Properties.Set(name, orNull(p))
		}
	}
}

var pathParameter = regexp.MustCompile(`\{(\w+)\}`)

func openAPI(r *jsonschema.Reflector) object {
	r.AllowAdditionalProperties = true // later versions add fields
	types, nameOf := map[string]reflect.Type{}, r.Namer
	r.Namer = func(t reflect.Type) string {
		types[nameOf(t)] = t
		return nameOf(t)
	}
	components := jsonschema.Definitions{}
	content := func(v any) object {
		if media, ok := v.(string); ok {
			return object{media: object{"schema": object{"type": "string"}}}
		}
		s := r.Reflect(v)
		maps.Copy(components, s.Definitions)
		s.Definitions, s.Version = nil, ""
		return object{"application/json": object{"schema": s}}
	}
	content(api.FleetChange{}) // a message in the stream of /v1/fleet
	paths := map[string]object{}
	for _, o := range api.Endpoints() {
		method, route, _ := strings.Cut(o.Pattern, " ")
		if paths[route] == nil {
			paths[route] = object{}
		}
		paths[route][strings.ToLower(method)] = describe(o, content)
	}
	for name, s := range components {
		if t := types[name]; t.Kind() == reflect.Struct {
			describeFields(t, s)
			allowNull(t, s)
		}
	}
	return object{
		"openapi": "3.1.0", "info": object{"title": "Remora", "version": "1", "description": "See docs/reference/api.md."},
		"paths": paths, "security": []object{{"token": []string{}}},
		"components": object{
			"schemas": components, "securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}},
		},
	}
}

// commonFields describes the fields that mean the same in every type, and so have no comment.
var commonFields = map[string]string{
	"addr":     "Addr is the address of the server, as host:port.",
	"by":       "By names the person or program that made the request.",
	"cluster":  "Cluster is the name of the cluster.",
	"dry_run":  "DryRun checks the request and changes nothing.",
	"epoch":    "Epoch is the number of the cluster's route. It only increases.",
	"server":   "Server is the address of the server, as host:port.",
	"mode":     "Mode indicates whether the proxies send, pause or refuse writes.",
	"possible": `Possible indicates whether clients can write: "yes", "partly", "no", "unknown", or "standby" for a standby cluster.`,
	"reason":   "Reason is the operator's explanation.",
	"taken_at": "TakenAt is when this data was collected.",
	"took":     "Took is how long it ran.",
}

// describeFields gives a description to the fields of a type that have no comment.
func describeFields(t reflect.Type, s *jsonschema.Schema) {
	for key := s.Properties.Oldest(); key != nil; key = key.Next() {
		switch f := key.Value; {
		case f.Description != "":
		case commonFields[key.Key] != "":
			f.Description = commonFields[key.Key]
		case path.Base(t.PkgPath()) == "policy":
			f.Description = "This setting is described in docs/reference/configuration.md."
		case f.Ref != "":
			f.Description = "See the description of " + path.Base(f.Ref) + "."
		}
	}
}

func describe(o api.Endpoint, content func(any) object) object {
	responses := object{"default": object{"description": "An error or a refusal", "content": content(api.ErrorReply{})}}
	if o.Reply == nil {
		responses["204"] = object{"description": "Success"}
	} else {
		responses["200"] = object{"description": "Success", "content": content(o.Reply)}
	}
	parameters := []object{}
	for _, m := range pathParameter.FindAllStringSubmatch(o.Pattern, -1) {
		parameters = append(parameters, object{"name": m[1], "in": "path", "required": true,
			"schema": object{"type": "string"}})
	}
	for name := range strings.FieldsSeq(o.Query) {
		parameters = append(parameters, object{"name": name, "in": "query", "schema": object{"type": "string"}})
	}
	d := object{"summary": o.Summary, "x-role": roleOf(o), "parameters": parameters, "responses": responses}
	if o.Request != nil {
		d["requestBody"] = object{"content": content(o.Request)}
	}
	if o.Role == "" {
		d["security"] = []object{}
	}
	return d
}

func roleOf(e api.Endpoint) string { return cmp.Or(e.Role, "none") }
