package generate

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	validator "github.com/santhosh-tekuri/jsonschema/v6"
	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
)

func read(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestTheGeneratedFilesAreCurrent(t *testing.T) {
	t.Chdir("../..")
	files, err := Files()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if !bytes.Equal(read(t, name), want) {
			t.Errorf("%s is out of date: run make generate", name)
		}
	}
}

// A test of the server compares roles.txt with the routes that it serves.
func TestTheDocumentHasEveryRouteWithItsRole(t *testing.T) {
	want, got := map[string]string{}, map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^([A-Z]+ /v1/\S+) (\w+)$`).
		FindAllStringSubmatch(string(read(t, "../../httpapi/server/testdata/roles.txt")), -1) {
		want[m[1]] = m[2]
	}
	for _, o := range api.Endpoints() {
		got[o.Pattern] = roleOf(o)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestTheSchemaAcceptsTheExampleAndRejectsMistakes(t *testing.T) {
	schema, err := validator.NewCompiler().Compile("../../config.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	example := string(read(t, "../../config.yaml"))
	for _, tc := range []struct {
		old, changed string
		isValid      bool
	}{{"", "", true}, {"anti_flap:", "antiflap:", false}, {"wait_count: 1", "wait_count: one", false}} {
		var document any
		if err := yaml.Unmarshal([]byte(strings.Replace(example, tc.old, tc.changed, 1)), &document); err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(document)
		if err != nil {
			t.Fatal(err)
		}
		value, err := validator.UnmarshalJSON(bytes.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		if err := schema.Validate(value); (err == nil) != tc.isValid {
			t.Errorf("with %q: %v", tc.changed, err)
		}
	}
}

func TestASentenceDescribesEachFieldOfTheAPI(t *testing.T) {
	type field struct {
		Description string
		AnyOf       []struct{ Description string }
	}
	var document struct {
		Components struct {
			Schemas map[string]struct{ Properties map[string]field }
		}
	}
	if err := json.Unmarshal(read(t, "../../api/openapi.json"), &document); err != nil {
		t.Fatal(err)
	}
	sentences := regexp.MustCompile(`(?s)^[A-Z].*\.$`)
	for name, s := range document.Components.Schemas {
		for key, f := range s.Properties {
			if len(f.AnyOf) > 0 {
				f.Description = f.AnyOf[0].Description
			}
			if !sentences.MatchString(f.Description) {
				t.Errorf("the comment of %s.%s is not a complete sentence", name, key)
			}
		}
	}
}

func TestEachMessageLinksToItsSection(t *testing.T) {
	text := strings.ReplaceAll(strings.ToLower(messagesPage().String()), " ", "-")
	list := catalogue.Rules()
	for _, p := range diagnosis.Catalogue() {
		list = append(list, p.Subject())
	}
	for _, c := range doctor.Catalogue() {
		list = append(list, c.Subject())
	}
	for _, s := range list {
		if n := strings.Count(text, "###-"+s.Anchor()+"\n"); n != 1 {
			t.Errorf("%d sections have the address %s", n, s.Anchor())
		}
	}
}
