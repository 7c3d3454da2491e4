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
	Path    string
	Patch   string
	Target  *selector
	Options struct {
		AllowNameChange bool `yaml:"allowNameChange"`
		AllowKindChange bool `yaml:"allowKindChange"`
	}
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

// findChange says how a kustomization can change some of the resources, or returns "".
func (k *kustomization) findChange(resources []manifest.Resource, edits labelEdits) string {
	isNamedByMetadata := func(r manifest.Resource) bool { return !r.HasTopicName }
	switch {
	case k.NamePrefix+k.NameSuffix != "" && slices.ContainsFunc(resources, isNamedByMetadata):
		return "it changes names"
	case slices.ContainsFunc(k.Transformers, k.transformsMoreThanLabels):
		return "it has transformers"
	case pausesResources(fmt.Sprint(k.Annotations)):
		return "its annotations decide whether resources are managed"
	}
	for _, p := range k.listPatches() {
		if !k.mayReach(p, resources, edits) || !k.mayChange(p) {
			continue
		}
		if _, isRead := k.readPatch(p); !isRead {
			return fmt.Sprintf("its patch %.200q cannot be read", p.Path)
		}
		return "it patches a KafkaTopic or a KafkaUser"
	}
	for _, r := range k.Replacements {
		if r.Path != "" {
			return "it has replacements in " + r.Path
		}
		for _, target := range r.Targets {
			if target.Select.selectsAny(resources, edits) && !target.writesOnlyLabels() {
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

func (k *kustomization) readPatch(p patch) (_ manifest.File, isRead bool) {
	if p.Path == "" {
		return manifest.File{Data: []byte(p.Patch)}, true
	}
	return readRegularFile(k.resolve(p.Path))
}

// mayReach reports whether a patch can apply to one of the resources.
func (k *kustomization) mayReach(p patch, resources []manifest.Resource, edits labelEdits) bool {
	if p.Target != nil {
		return p.Target.selectsAny(resources, edits)
	}
	f, isRead := k.readPatch(p)
	return !isRead || len(manifest.ListResources(f)) > 0 // the patch itself names its target
}

// mayChange reports whether a patch can change more than labels and annotations.
func (k *kustomization) mayChange(p patch) bool {
	f, isRead := k.readPatch(p)
	return !isRead || p.Options.AllowNameChange || p.Options.AllowKindChange || !changesOnlyMetadata(string(f.Data))
}

// changesOnlyMetadata reads a JSON patch or a merge patch.
func changesOnlyMetadata(text string) bool {
	changesCluster := strings.Contains(strings.ReplaceAll(text, "~1", "/"), clusterLabel)
	if changesCluster || pausesResources(text) || strings.Contains(text, "$patch") || strings.Contains(text, "\n---") {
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
