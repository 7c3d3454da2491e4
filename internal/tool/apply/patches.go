package apply

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/internal/admin/manifest"
)

type patch struct {
	Path   string
	Patch  string
	Target *selector
}

type replacement struct {
	Path    string
	Targets []struct{ Select selector }
}

// selector chooses resources. Its fields are regular expressions.
type selector struct{ Group, Kind, Name string }

func (k *kustomization) listPatches() []patch {
	all := slices.Concat(k.Patches, k.JSONPatches)
	for _, text := range k.MergePatches {
		if strings.Contains(text, ":") {
			all = append(all, patch{Patch: text})
		} else {
			all = append(all, patch{Path: text})
		}
	}
	return all
}

// findChange says how a kustomization can change some of the resources, or returns "".
func (k *kustomization) findChange(resources []manifest.Resource) string {
	isNamedByMetadata := func(r manifest.Resource) bool { return !r.HasTopicName }
	switch {
	case len(resources) == 0:
		return ""
	case k.NamePrefix+k.NameSuffix != "" && slices.ContainsFunc(resources, isNamedByMetadata):
		return "it changes names"
	case len(k.Transformers) > 0:
		return "it has transformers"
	case pausesResources(fmt.Sprint(k.Annotations)):
		return "its annotations decide whether resources are managed"
	}
	for _, p := range k.listPatches() {
		if k.mayChange(p, resources) {
			return "it patches a KafkaTopic or a KafkaUser"
		}
	}
	for _, r := range k.Replacements {
		if r.Path != "" {
			return "it has replacements in " + r.Path
		}
		for _, target := range r.Targets {
			if target.Select.selectsAny(resources) {
				return "it replaces fields of a KafkaTopic or a KafkaUser"
			}
		}
	}
	return ""
}

func pausesResources(text string) bool {
	text = strings.ReplaceAll(text, "~1", "/") // as in the path of a JSON patch
	return strings.Contains(text, "strimzi.io/managed") || strings.Contains(text, "strimzi.io/pause-reconciliation")
}

func (s selector) selectsAny(resources []manifest.Resource) bool {
	group, kind, name := compilePattern(s.Group), compilePattern(s.Kind), compilePattern(s.Name)
	isSelected := func(r manifest.Resource) bool { return kind(r.Kind) && name(r.Name) }
	return group("kafka.strimzi.io") && slices.ContainsFunc(resources, isSelected)
}

// compilePattern lets an empty or invalid pattern match everything.
func compilePattern(pattern string) (matches func(string) bool) {
	compiled, err := regexp.Compile("^(?:" + pattern + ")$")
	if pattern == "" || err != nil {
		return func(string) bool { return true }
	}
	return compiled.MatchString
}

// mayChange reports whether a patch can reach one of the resources, and change more than its labels and annotations.
func (k *kustomization) mayChange(p patch, resources []manifest.Resource) bool {
	if p.Target != nil && !p.Target.selectsAny(resources) {
		return false
	}
	f, isRead := manifest.File{Data: []byte(p.Patch)}, true
	if p.Path != "" {
		f, isRead = readRegularFile(k.resolve(p.Path))
	}
	if !isRead {
		return true
	}
	if p.Target == nil && len(manifest.ListResources(f)) == 0 { // the patch itself names its target
		return false
	}
	return !changesOnlyMetadata(string(f.Data))
}

// changesOnlyMetadata reads a JSON patch or a merge patch.
func changesOnlyMetadata(text string) bool {
	if pausesResources(text) || strings.Contains(text, "$patch") || strings.Contains(text, "\n---") {
		return false
	}
	type operation struct{ Op, Path string }
	var operations []operation
	if yaml.Unmarshal([]byte(text), &operations) == nil {
		return !slices.ContainsFunc(operations, func(o operation) bool {
			field, _, _ := strings.Cut(strings.TrimPrefix(o.Path, "/metadata/"), "/")
			return o.Op == "move" || !slices.Contains([]string{"labels", "annotations", "namespace"}, field)
		})
	}
	var merged map[string]any
	if yaml.Unmarshal([]byte(text), &merged) != nil {
		return false
	}
	_, hasSpec := merged["spec"]
	return !hasSpec
}
