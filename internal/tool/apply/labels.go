package apply

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/internal/admin/manifest"
)

// clusterLabel is the only label that decides what becomes of a resource. The others matter only to selectors.
const clusterLabel = "strimzi.io/cluster"

// labelEdits says which labels of topics and users may differ from those in their files.
type labelEdits struct {
	keys  []string
	isAny bool
}

// add notes what a kustomization may do to the labels of the resources. It ignores the order of its steps.
func (e *labelEdits) add(k *kustomization, patches []loadedPatch, resources []manifest.Resource) {
	e.keys = slices.AppendSeq(e.keys, maps.Keys(k.CommonLabels))
	for _, labels := range k.Labels {
		e.keys = slices.AppendSeq(e.keys, maps.Keys(labels.Pairs))
	}
	e.isAny = e.isAny || len(k.Transformers) > 0
	for _, p := range patches {
		e.isAny = e.isAny || p.mayReach(resources, *e)
	}
	for _, r := range k.Replacements {
		for _, target := range r.Targets {
			e.isAny = e.isAny || target.Select.selectsAny(resources, *e)
		}
	}
}

// mayMatch is false only if a label selector requires a label that a resource lacks, and cannot get.
func (e labelEdits) mayMatch(selector string, labels map[string]string) bool {
	if e.isAny || strings.Contains(selector, "(") { // the commas in a set separate no requirements
		return true
	}
	for requirement := range strings.SplitSeq(selector, ",") {
		key, wanted, hasValue := strings.Cut(strings.ReplaceAll(requirement, "==", "="), "=")
		key = strings.TrimSpace(key)
		if key == "" || strings.ContainsAny(key, "!<>") || slices.Contains(e.keys, key) {
			continue
		}
		value, exists := labels[key]
		if !exists || hasValue && value != strings.TrimSpace(wanted) {
			return false
		}
	}
	return true
}

// writesOnlyLabels is false without field paths, because the default is the name.
func (t replacementTarget) writesOnlyLabels() bool {
	matters := func(path string) bool {
		key, isLabel := strings.CutPrefix(path, "metadata.labels.")
		return !isLabel || strings.Contains(key, "strimzi") || strings.Contains(key, "*") // a dot may be escaped
	}
	return len(t.FieldPaths) > 0 && !slices.ContainsFunc(t.FieldPaths, matters)
}

type transformer struct {
	APIVersion string `yaml:"apiVersion"`
	Kind       string
	Labels     map[string]string
	FieldSpecs []fieldSpec `yaml:"fieldSpecs"`
}

type fieldSpec struct{ Kind, Path string }

// transformsMoreThanLabels reads an entry of transformers, which is a path or the text itself.
func (k *kustomization) transformsMoreThanLabels(source string) bool {
	text := []byte(source)
	if f, isFile := readRegularFile(k.resolve(source)); isFile {
		text = f.Data
	}
	documents := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var t transformer
		err := documents.Decode(&t)
		if err != nil {
			return !errors.Is(err, io.EOF)
		}
		if !t.writesOnlyLabels() {
			return true
		}
	}
}

func (t transformer) writesOnlyLabels() bool {
	matters := func(f fieldSpec) bool {
		return f.Path != "metadata/labels" && slices.Contains([]string{"", "KafkaTopic", "KafkaUser"}, f.Kind)
	}
	_, setsCluster := t.Labels[clusterLabel]
	return t.APIVersion == "builtin" && t.Kind == "LabelTransformer" && !setsCluster &&
		!slices.ContainsFunc(t.FieldSpecs, matters)
}
