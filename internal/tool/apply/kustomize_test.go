package apply

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestKustomizationIsRefusedOnlyIfItMatters(t *testing.T) {
	const (
		head      = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, "
		listed    = "resources: [orders.yaml, app.yaml]\n"
		retention = `'[{"op": "replace", "path": "/spec/config/retention.ms", "value": 1}]'`
		label     = `'[{"op": "add", "path": "/metadata/labels/team", "value": "a"}]'`
		pause     = `'[{"op": "add", "path": "/metadata/annotations/strimzi.io~1managed", "value": "false"}]'`
	)
	patch := func(target, text string) string {
		return listed + "patches: [{target: {" + target + "}, patch: " + text + "}]"
	}
	for kustomization, want := range map[string]string{
		listed: "",
		listed + "kind: Kustomization\nnamespace: prod\ncommonLabels: {a: b}\nimages: [{name: app}]": "",
		"resources: [./orders.yaml, ../operator, ../cycle, 'https://example.invalid/x.yaml']":        "",
		patch("kind: Deployment", retention):                                                         "",
		patch("kind: KafkaTopic, name: other", retention):                                            "",
		patch("kind: KafkaTopic", label):                                                             "",
		listed + "patchesStrategicMerge: [../operator/app.yaml]":                                     "",
		"resources: [orders.yaml, ../renamed]":                                                       "",
		listed + "replacements: [{targets: [{select: {kind: Deployment}}]}]":                         "",

		patch("kind: KafkaTopic", retention):                                 "it patches",
		patch("kind: Kafka.*", retention):                                    "it patches",
		patch("labelSelector: a=b", retention):                               "it patches",
		patch("kind: KafkaTopic", pause):                                     "it patches",
		listed + "patches: [{path: ../base/topic.yaml}]":                     "it patches",
		listed + "patches: [{path: missing.yaml}]":                           "it patches",
		listed + "namePrefix: prod-":                                         "it changes names",
		listed + "transformers: [t.yaml]":                                    "it has transformers",
		listed + "commonAnnotations: {strimzi.io/managed: 'false'}":          "are managed",
		listed + "replacements: [{targets: [{select: {kind: KafkaTopic}}]}]": "it replaces",
		listed + "components: [../component]":                                "it changes names",
		"resources: [../renamed, orders.yaml]\ncomponents: [../component]":   "it changes names",
		"resources: [orders.yaml, ../base]":                                  "it includes",
		"resources: [app.yaml]":                                              "it leaves out orders.yaml",
	} {
		const app = "{apiVersion: apps/v1, kind: Deployment, spec: {}}"
		files := fstest.MapFS{}
		for name, text := range map[string]string{
			"prod/Kustomization": kustomization, "prod/app.yaml": app, "prod/native.yaml": "topics: {native: {}}",
			"prod/orders.yaml":             head + "metadata: {name: orders}, spec: {partitions: 1}}",
			"base/kustomization.yaml":      "resources: [topic.yaml]",
			"base/topic.yaml":              head + "metadata: {name: orders}, spec: {partitions: 2}}",
			"operator/kustomization.yml":   "resources: [app.yaml]",
			"operator/app.yaml":            app,
			"component/kustomization.yaml": "nameSuffix: -x",
			"renamed/kustomization.yaml":   "resources: [../operator]\ncomponents: [../component]\nnamePrefix: x-",
			"cycle/kustomization.yaml":     "resources: [../cycle]",
		} {
			files[name] = &fstest.MapFile{Data: []byte(text)}
		}
		dir := t.TempDir()
		if err := os.CopyFS(dir, files); err != nil {
			t.Fatal(err)
		}
		spec, err := Load([]string{filepath.Join(dir, "prod")}, nil)
		namesCure := strings.Contains(fmt.Sprint(err), want) && strings.Contains(fmt.Sprint(err), "kubectl kustomize")
		if want == "" && (err != nil || len(spec.Topics) != 2) || want != "" && !namesCure {
			t.Errorf("%s\ngives %v, want %q", kustomization, err, want)
		}
		if _, err := Load([]string{filepath.Join(dir, "prod", "orders.yaml")}, nil); err != nil {
			t.Errorf("one file alone: %v", err)
		}
	}
}
