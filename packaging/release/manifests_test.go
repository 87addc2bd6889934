package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
)

// The types of k8s.io/api are the source of Kubernetes' schemas.
func TestTheManifestsMatchTheKubernetesSchemas(t *testing.T) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{core.AddToScheme, apps.AddToScheme, policy.AddToScheme,
		batch.AddToScheme, networking.AddToScheme} {
		must(t, add(scheme))
	}
	decoder := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDeserializer()
	r := &release{version: "1.2.3", dir: t.TempDir()}
	must(t, r.writeChart())
	rendered := filepath.Join(r.dir, "chart.yaml")
	sh(t, `"$(scripts/helm)" template remora `+r.dir+"/remora-1.2.3.tgz -f examples/kubernetes/values.yaml "+
		"-f test/kubernetes/testdata/platform.yaml --set voters.recover=ha-0 | tee "+rendered, "remora-ha/remora:1.2.3")
	for _, name := range []string{rendered, "examples/kubernetes/databases.yaml", "examples/kubernetes/application.yaml"} {
		text, err := os.ReadFile(name)
		must(t, err)
		for document := range strings.SplitSeq(string(text), "\n---\n") {
			if _, _, err := decoder.Decode([]byte(document), nil, nil); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			if _, _, err := decoder.Decode([]byte(document+"\nunknown: 1"), nil, nil); err == nil {
				t.Errorf("%s: an unknown field is accepted", name)
			}
		}
	}
}
