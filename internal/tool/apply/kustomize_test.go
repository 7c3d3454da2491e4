package apply

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"weir/internal/admin/manifest"
)

func TestKustomizationIsRefusedOnlyIfItMatters(t *testing.T) {
	const (
		head      = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, "
		listed    = "resources: [orders.yaml, app.yaml]\n"
		retention = `'[{"op": "replace", "path": "/spec/config/retention.ms", "value": 1}]'`
		label     = `'[{"op": "add", "path": "/metadata/labels/team", "value": "a"}]'`
		move      = `'[{"op": "add", "path": "/metadata/labels/strimzi.io~1cluster", "value": "b"}]'`
		pause     = `'[{"op": "add", "path": "/metadata/annotations/strimzi.io~1managed", "value": "false"}]'`
	)
	patch := func(target, text string) string {
		return listed + "patches: [{target: {" + target + "}, patch: " + text + "}]"
	}
	transform := func(label, path string) string {
		return listed + "transformers: ['{apiVersion: builtin, kind: LabelTransformer, metadata: {name: l}, " +
			"labels: {" + label + ": b}, fieldSpecs: [{path: " + path + ", create: true}]}']\n"
	}
	replace := func(path string) string {
		return listed + "replacements: [{targets: [{select: {kind: KafkaTopic}, fieldPaths: ['" + path + "']}]}]\n"
	}
	const (
		rename  = "patches: [{target: {kind: KafkaTopic}, patch: '" + head + "metadata: {name: new}}'"
		byLabel = "patches: [{target: {labelSelector: a=b}, patch: " + retention + "}]\n"
		relabel = "patchesJson6902: [{target: {name: orders}, patch: " + label + "}]"
	)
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
		patch("kind: KafkaTopic", pause):                                     "it patches",
		listed + "patches: [{path: ../base/topic.yaml}]":                     "it patches",
		listed + "patches: [{path: missing.yaml}]":                           "cannot be read",
		patch("kind: KafkaTopic", move):                                      "it patches",
		listed + "namePrefix: prod-":                                         "it changes names",
		listed + "transformers: [t.yaml]":                                    "it has transformers",
		listed + "commonAnnotations: {strimzi.io/managed: 'false'}":          "are managed",
		listed + "replacements: [{targets: [{select: {kind: KafkaTopic}}]}]": "it replaces",
		listed + "components: [../component]":                                "it changes names",
		"resources: [../renamed, orders.yaml]\ncomponents: [../component]":   "it changes names",
		"resources: [orders.yaml, ../base]":                                  "it includes",
		"resources: [app.yaml]":                                              "it leaves out orders.yaml",

		listed + rename + "}]": "",
		listed + rename + ", options: {allowNameChange: true}}]": "it patches",
		listed + rename + ", options: {allowKindChange: true}}]": "it patches",

		patch("version: v2", retention):                         "",
		patch("version: v1", retention):                         "it patches",
		patch("labelSelector: tier=web", retention):             "",
		patch("labelSelector: 'tier,a'", retention):             "",
		patch("labelSelector: tier=data", retention):            "it patches",
		patch("labelSelector: a!=b", retention):                 "it patches",
		patch("labelSelector: 'tier in (a,b,data)'", retention): "it patches",
		listed + byLabel + "commonLabels: {c: d}":               "",
		listed + byLabel + "components: [../labelled]":          "it patches",
		listed + byLabel + "labels: [{pairs: {a: b}}]":          "it patches",
		listed + byLabel + relabel:                              "it patches",

		listed + "transformers: [../labelled/labels.yaml]": "",
		transform("a", "metadata/labels"):                  "",
		transform("a", "metadata/labels") + byLabel:        "it patches",
		transform("a", "spec/config"):                      "it has transformers",
		transform("strimzi.io/cluster", "metadata/labels"): "it has transformers",
		replace("metadata.labels.a"):                       "",
		replace("metadata.labels.a") + byLabel:             "it patches",
		replace("metadata.labels.[strimzi.io/cluster]"):    "it replaces",
		replace("spec.partitions"):                         "it replaces",

		listed + "configMapGenerator: [{files: [orders.yaml, native.yaml]}]": "",
	} {
		const app = "{apiVersion: apps/v1, kind: Deployment, spec: {}}"
		files := fstest.MapFS{}
		for name, text := range map[string]string{
			"prod/Kustomization": kustomization, "prod/app.yaml": app, "prod/native.yaml": "topics: {native: {}}",
			"prod/orders.yaml":             head + "metadata: {name: orders, labels: {tier: data}}, spec: {}}",
			"base/kustomization.yaml":      "resources: [topic.yaml]",
			"base/topic.yaml":              head + "metadata: {name: orders}, spec: {partitions: 2}}",
			"operator/kustomization.yml":   "resources: [app.yaml]",
			"operator/app.yaml":            app,
			"component/kustomization.yaml": "nameSuffix: -x",
			"renamed/kustomization.yaml":   "resources: [../operator]\ncomponents: [../component]\nnamePrefix: x-",
			"labelled/kustomization.yaml":  "commonLabels: {a: b}",
			"labelled/labels.yaml":         "{apiVersion: builtin, kind: LabelTransformer, labels: {a: b}}",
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
		alone, err := Load([]string{filepath.Join(dir, "prod", "orders.yaml")}, nil)
		if err != nil {
			t.Fatalf("one file alone: %v", err)
		}
		isPatched := want == "it patches" && !strings.Contains(kustomization, "components")
		warns := strings.Contains(fmt.Sprint(alone.Warnings), "is ignored")
		if want == "" && warns || isPatched && !warns {
			t.Errorf("%s\ngives the warnings %q for one file", kustomization, alone.Warnings)
		}
	}
}

func TestPatchIsJudgedAsItWasRead(t *testing.T) {
	const head = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: a}"
	resources := manifest.ListResources(manifest.File{Data: []byte(head + "}")})
	for text, want := range map[string]struct{ reaches, changes bool }{
		head + "}":                           {true, false},
		head + ", spec: {partitions: 2}}":    {true, true},
		"{kind: Deployment, spec: {}}":       {false, true},
		"[{path: /metadata/labels/a~1team}]": {false, false},

		"[{path: /metadata/labels/strimzi.io~1cluster}]":                   {false, true},
		"[{path: /metadata/annotations/strimzi.io~1pause-reconciliation}]": {false, true},
	} {
		path := filepath.Join(t.TempDir(), "patch.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p := new(kustomization).loadPatch(patch{Path: path})
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		if p.mayReach(resources, labelEdits{}) != want.reaches || p.mayChange != want.changes {
			t.Errorf("%s: want %+v", text, want)
		}
	}
}

func TestResourceInsideAConfigMapIsSkipped(t *testing.T) {
	const sample = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: a}}"
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"kustomization.yaml": {Data: []byte("configMapGenerator: [{name: m, files: [key=sample.yaml, native.yaml]}]")},
		"sample.yaml":        {Data: []byte(sample)},
		"native.yaml":        {Data: []byte("topics: {native: {}}")},
	})
	if err != nil {
		t.Fatal(err)
	}
	spec, err := Load([]string{dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, hasNative := spec.Topics["native"]
	if len(spec.Topics) != 1 || !hasNative || !strings.Contains(fmt.Sprint(spec.Warnings), "sample.yaml") {
		t.Errorf("topics %v, warnings %q", spec.Topics, spec.Warnings)
	}
}
