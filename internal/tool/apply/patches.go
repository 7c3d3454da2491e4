package apply

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/internal/admin/manifest"
)

// These annotations decide whether a resource is managed.
const (
	managedAnnotation = "strimzi.io/managed"
	pauseAnnotation   = "strimzi.io/pause-reconciliation"
)

type patch struct {
	Path    string
	Patch   string
	Target  *selector
	Options struct {
		AllowNameChange bool `yaml:"allowNameChange"`
		AllowKindChange bool `yaml:"allowKindChange"`
	}
}

// loadedPatch is a patch with what its text says. The text is in a file or in the kustomization.
type loadedPatch struct {
	patch
	isRead        bool
	namesResource bool // a KafkaTopic or a KafkaUser
	mayChange     bool // more than labels and annotations
}

type replacement struct {
	Path    string
	Targets []replacementTarget
}

type replacementTarget struct {
	Select     selector
	FieldPaths []string `yaml:"fieldPaths"`
}

// selector chooses resources.
type selector struct {
	Group, Version, Kind, Name string // regular expressions
	Labels                     string `yaml:"labelSelector"`
}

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

func (k *kustomization) loadPatch(p patch) loadedPatch {
	file, isRead := manifest.File{Data: []byte(p.Patch)}, true
	if p.Path != "" {
		file, isRead = readRegularFile(k.resolve(p.Path))
	}
	if !isRead {
		return loadedPatch{patch: p, mayChange: true}
	}
	mayRename := p.Options.AllowNameChange || p.Options.AllowKindChange
	return loadedPatch{
		patch: p, isRead: true, namesResource: len(manifest.ListResources(file)) > 0,
		mayChange: mayRename || !changesOnlyMetadata(string(file.Data)),
	}
}

// findChange says how a kustomization can change some of the resources, or returns "". It adds to the edits.
func (k *kustomization) findChange(resources []manifest.Resource, edits *labelEdits) string {
	var patches []loadedPatch
	for _, p := range k.listPatches() {
		patches = append(patches, k.loadPatch(p))
	}
	edits.add(k, patches, resources)
	isNamedByMetadata := func(r manifest.Resource) bool { return !r.HasTopicName }
	switch {
	case k.NamePrefix+k.NameSuffix != "" && slices.ContainsFunc(resources, isNamedByMetadata):
		return "it changes names"
	case slices.ContainsFunc(k.Transformers, k.transformsMoreThanLabels):
		return "it has transformers"
	case mentions(fmt.Sprint(k.Annotations), managedAnnotation, pauseAnnotation):
		return "its annotations decide whether resources are managed"
	}
	for _, p := range patches {
		if !p.mayReach(resources, *edits) || !p.mayChange {
			continue
		}
		if !p.isRead {
			return fmt.Sprintf("its patch %.200q cannot be read", p.Path)
		}
		return "it patches a KafkaTopic or a KafkaUser"
	}
	for _, r := range k.Replacements {
		if r.Path != "" {
			return "it has replacements in " + r.Path
		}
		for _, target := range r.Targets {
			if target.Select.selectsAny(resources, *edits) && !target.writesOnlyLabels() {
				return "it replaces fields of a KafkaTopic or a KafkaUser"
			}
		}
	}
	return ""
}

// mentions reports whether a text has one of the keys of labels or annotations.
func mentions(text string, keys ...string) bool {
	text = strings.ReplaceAll(text, "~1", "/") // as in the path of a JSON patch
	return slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(text, key) })
}

func (s selector) selectsAny(resources []manifest.Resource, edits labelEdits) bool {
	group, version := compilePattern(s.Group), compilePattern(s.Version)
	kind, name := compilePattern(s.Kind), compilePattern(s.Name)
	isSelected := func(r manifest.Resource) bool {
		return version(r.Version) && kind(r.Kind) && name(r.Name) && edits.mayMatch(s.Labels, r.Labels)
	}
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

// mayReach reports whether the patch can apply to one of the resources.
func (p loadedPatch) mayReach(resources []manifest.Resource, edits labelEdits) bool {
	if p.Target != nil {
		return p.Target.selectsAny(resources, edits)
	}
	return !p.isRead || p.namesResource // the patch itself names its target
}

// changesOnlyMetadata reads a JSON patch or a merge patch.
func changesOnlyMetadata(text string) bool {
	changesManagement := mentions(text, clusterLabel, managedAnnotation, pauseAnnotation)
	if changesManagement || strings.Contains(text, "$patch") || strings.Contains(text, "\n---") {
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
