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
		relabel = "patchesJson6902: [{target: {name: orders}, " +
			"patch: '[{op: add, path: /metadata/labels/a, value: b}]'}]"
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

		patch("kind: KafkaTopic", retention):                                 "its patches",
		patch("kind: Kafka.*", retention):                                    "its patches",
		patch("kind: KafkaTopic", pause):                                     "its patches",
		listed + "patches: [{path: ../base/topic.yaml}]":                     "its patches",
		listed + "patches: [{path: missing.yaml}]":                           "its patches may change anything",
		patch("kind: KafkaTopic", move):                                      "its patches",
		listed + "namePrefix: prod-":                                         "its namePrefix",
		listed + "transformers: [t.yaml]":                                    "its transformers",
		listed + "commonAnnotations: {strimzi.io/managed: 'false'}":          "strimzi.io/managed",
		listed + "replacements: [{targets: [{select: {kind: KafkaTopic}}]}]": "its replacements",
		listed + "components: [../component]":                                "its namePrefix",
		"resources: [../renamed, orders.yaml]\ncomponents: [../component]":   "its namePrefix",
		"resources: [orders.yaml, ../base]":                                  "it includes",
		"resources: [app.yaml]":                                              "it leaves out orders.yaml",

		listed + rename + "}]": "",
		listed + rename + ", options: {allowNameChange: true}}]": "its patches",
		listed + rename + ", options: {allowKindChange: true}}]": "its patches",

		patch("kind: KafkaTopic", "'[{op: remove, path: /metadata/labels}]'"):                 "its patches",
		patch("kind: KafkaTopic", "'[{op: replace, path: /metadata/labels, value: {a: b}}]'"): "its patches",
		patch("kind: KafkaTopic", "'{metadata: {labels: null}}'"):                             "its patches",
		patch("kind: KafkaTopic", "'{metadata: {labels: {$patch: delete}}}'"):                 "its patches",

		patch("version: v2", retention):                         "",
		patch("version: v1", retention):                         "its patches",
		patch("labelSelector: tier=web", retention):             "",
		patch("labelSelector: 'tier,a'", retention):             "",
		patch("labelSelector: tier=data", retention):            "its patches",
		patch("labelSelector: a!=b", retention):                 "its patches",
		patch("labelSelector: 'tier in (a,b,data)'", retention): "its patches",
		listed + byLabel + "commonLabels: {c: d}":               "",
		listed + byLabel + "components: [../labelled]":          "its patches",
		listed + byLabel + "labels: [{pairs: {a: b}}]":          "its patches",
		listed + byLabel + relabel:                              "its patches",

		listed + "transformers: [../labelled/labels.yaml]": "",
		transform("a", "metadata/labels"):                  "",
		transform("a", "metadata/labels") + byLabel:        "its patches",
		transform("a", "spec/config"):                      "its transformers",
		transform("strimzi.io/cluster", "metadata/labels"): "its transformers",
		replace("metadata.labels.a"):                       "",
		replace("metadata.labels.a") + byLabel:             "its patches",
		replace("metadata.labels.[strimzi.io/cluster]"):    "its replacements",
		replace("spec.partitions"):                         "its replacements",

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
		isPatched := want == "its patches" && !strings.Contains(kustomization, "components")
		warns := strings.Contains(fmt.Sprint(alone.Warnings), "is ignored")
		if want == "" && warns || isPatched && !warns {
			t.Errorf("%s\ngives the warnings %q for one file", kustomization, alone.Warnings)
		}
	}
}

// loadFolders writes the files, and loads the folders.
func loadFolders(t *testing.T, texts map[string]string, folders ...string) (*manifest.Spec, error) {
	t.Helper()
	files := fstest.MapFS{}
	for name, text := range texts {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	return Load(folders, nil)
}

func TestFoldersOfTwoClustersAreNotMerged(t *testing.T) {
	const (
		kafka = "{apiVersion: kafka.strimzi.io/v1, kind: Kafka, metadata: {name: main}}\n---\n"
		user  = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, " +
			"metadata: {name: %s, namespace: %q, labels: {strimzi.io/cluster: main}}, " +
			"spec: {authorization: {acls: [{resource: {type: topic, name: %s}, operation: Read}]}}}\n"
		patch = "patches: [{target: {kind: KafkaUser}, patch: '[{op: add, path: /metadata/namespace, value: NAME}]'}]"
	)
	shop, other := fmt.Sprintf(user, "shop", "", "a"), fmt.Sprintf(user, "other", "", "a")
	wider := fmt.Sprintf(user, "shop", "", "b")
	for _, c := range []struct{ key, prod, dev, want string }{
		{"namespace: NAME", shop, wider, `of namespace "dev" differs`},
		{patch, shop, wider, "differs"},
		{"components: [../NAME-place]", shop, wider, `of namespace "dev" differs`},
		{"namespace: NAME", kafka + shop, kafka + other, "each have their own cluster"},
		{"commonLabels: {strimzi.io/cluster: NAME}", shop, other, `for the cluster "dev"`},
		{"labels: [{pairs: {strimzi.io/cluster: NAME}}]", shop, other, `for the cluster "dev"`},
		{"namespace: one", fmt.Sprintf(user, "shop", "x", "b"), shop, "puts both into"},

		{"namespace: NAME", shop, shop, ""},
		{"namespace: NAME", kafka + shop, other, ""},
		{"namespace: one", kafka + shop, kafka + other, ""},
		{"commonLabels: {strimzi.io/cluster: one}", shop, other, ""},
		{patch, shop, other, ""},
	} {
		files := map[string]string{"prod/a.yaml": c.prod, "dev/a.yaml": c.dev}
		for _, name := range []string{"prod", "dev"} {
			files[name+"/kustomization.yaml"] = "resources: [a.yaml]\n" + strings.ReplaceAll(c.key, "NAME", name)
			files[name+"-place/kustomization.yaml"] = "namespace: " + name
		}
		_, err := loadFolders(t, files, "prod", "dev")
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}

	files := map[string]string{
		"base/a.yaml": kafka + shop, "base/kustomization.yaml": "resources: [a.yaml]\nnamespace: base",
		"prod/kustomization.yaml": "resources: [../base]\nnamespace: prod",
	}
	if _, err := loadFolders(t, files, "base", "prod"); err != nil {
		t.Errorf("an overlay with its base: %v", err)
	}
}

func TestKeysOfAKustomization(t *testing.T) {
	const topic = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: a}, spec: {topicName: a}}"
	const scale = ", patch: '[{op: add, path: /spec/replicas, value: 3}]'}]"
	patch := func(text string) string { return "patches: [{target: {kind: KafkaTopic}, patch: '" + text + "'}]" }
	for key, want := range map[string]string{
		"namePrefix: x-\nimages: []\nsortOptions: {}":                 "",
		"namePrefix: x-\npatches: [{target: {name: x-a}" + scale:      "",
		"labels: [{pairs: {a: b}, fields: [{path: spec/podLabels}]}]": "",
		patch("{metadata: {name: a, finalizers: [f]}}"):               "",

		"helmCharts: [{name: c}]":  `the key "helmcharts" is not read`,
		"configurations: [c.yaml]": `the key "configurations" is not read`,
		"tomorrow: true":           `the key "tomorrow" is not read`,

		"namePrefix: x-\npatchesJson6902: [{target: {name: x-a}" + scale:    "render the folder",
		"Patches: [{target: {name: a}" + scale:                              "render the folder",
		"labels: [{pairs: {a: b}, fields: [{path: spec/config}]}]":          "render the folder",
		patch("[{op: replace, path: /spec, value: {template: 1}}]"):         "render the folder",
		patch("[{op: move, from: /spec/config, path: /status}]"):            "render the folder",
		patch("{$patch: delete, metadata: {name: a}}"):                      "render the folder",
		patch("{1: a, spec: {partitions: 2}}"):                              "render the folder",
		"patches: [{patch: '{kind: List, items: [" + topic + "]}'}]":        "render the folder",
		"replacements: [{targets: [{fieldPaths: [metadata.annotations]}]}]": "render the folder",
	} {
		files := map[string]string{"a.yaml": topic, "kustomization.yaml": "resources: [a.yaml]\n" + key}
		spec, err := loadFolders(t, files, ".")
		got := fmt.Sprint(err)
		if err == nil {
			got = strings.Join(spec.Warnings, "\n")
		}
		isRefused := want == "render the folder"
		if (got == "") != (want == "") || !strings.Contains(got, want) || (err != nil) != isRefused {
			t.Errorf("%s\ngives %q, want %q", key, got, want)
		}
	}
}

func TestMistypedKustomizationNamesTheCause(t *testing.T) {
	_, err := loadFolders(t, map[string]string{"kustomization.yaml": "resources:\n\t- a.yaml"}, ".")
	if !strings.Contains(fmt.Sprint(err), "not with tabs") {
		t.Error(err)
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
