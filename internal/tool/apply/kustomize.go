package apply

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/internal/admin/manifest"
	"weir/internal/base/textfile"
	"weir/internal/cli"
)

// A kustomization defines what Kubernetes gets from its folder. This command does not render one, so it refuses a
// kustomization that can change which KafkaTopic and KafkaUser resources there are, or what they declare.

var kustomizationNames = []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}

func isKustomization(path string) bool {
	return slices.Contains(kustomizationNames, filepath.Base(path))
}

type kustomization struct {
	Resources    []string
	Bases        []string
	Components   []string
	NamePrefix   string `yaml:"namePrefix"`
	NameSuffix   string `yaml:"nameSuffix"`
	Patches      []patch
	JSONPatches  []patch           `yaml:"patchesJson6902"`
	MergePatches []string          `yaml:"patchesStrategicMerge"`
	Annotations  map[string]string `yaml:"commonAnnotations"`
	Replacements []replacement
	Transformers []any
	Generators   []any
	HelmCharts   []any `yaml:"helmCharts"`
	dir          string
	applied      map[string][]manifest.Resource // those of the run's files, by absolute path
}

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

// resolveKustomizations returns the files without the kustomizations and their patches.
func resolveKustomizations(files []manifest.File) (_ []manifest.File, warnings []string, _ error) {
	isDefinition := func(f manifest.File) bool { return isKustomization(f.Name) }
	if !slices.ContainsFunc(files, isDefinition) {
		return files, nil, nil
	}
	kustomizations := map[string]*kustomization{}
	isPatch := map[string]bool{}
	for _, f := range files {
		if !isDefinition(f) {
			continue
		}
		k, err := parseKustomization(f)
		if err != nil {
			return nil, nil, err
		}
		kustomizations[f.Name] = k
		for _, p := range k.listPatches() {
			isPatch[k.resolve(p.Path)] = true
		}
	}
	files = slices.DeleteFunc(slices.Clone(files), func(f manifest.File) bool {
		return isDefinition(f) || isPatch[makeAbsolute(f.Name)]
	})
	applied := map[string][]manifest.Resource{}
	for _, f := range files {
		applied[makeAbsolute(f.Name)] = manifest.ListResources(f)
	}
	for _, name := range slices.Sorted(maps.Keys(kustomizations)) {
		k := kustomizations[name]
		k.applied = applied
		difference, unread := k.findDifference()
		if difference != "" {
			const format = "%s: %s, so Kubernetes would get other topics or users than these files declare; " +
				"render the folder first: kubectl kustomize %s | weir apply -"
			return nil, nil, fmt.Errorf(format, name, difference, cli.Quote(filepath.Dir(name)))
		}
		for _, source := range unread {
			const format = "%s: %s is not read; if it has topics or users, apply the output of kubectl kustomize"
			warnings = append(warnings, fmt.Sprintf(format, name, source))
		}
	}
	return files, warnings, nil
}

func parseKustomization(f manifest.File) (*kustomization, error) {
	const maxBytes = 1 << 20
	if len(f.Data) > maxBytes {
		return nil, fmt.Errorf("%s is too large for a kustomization", f.Name)
	}
	k := &kustomization{dir: filepath.Dir(f.Name)}
	text, err := textfile.Decode(f.Data)
	if err == nil {
		err = yaml.Unmarshal([]byte(text), k)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not a valid kustomization: %w", f.Name, err)
	}
	return k, nil
}

// makeAbsolute returns the path itself if the working directory is unknown, since all paths then stay relative.
func makeAbsolute(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		return absolute
	}
	return filepath.Clean(path)
}

func (k *kustomization) resolve(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return makeAbsolute(filepath.Join(k.dir, path))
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

// findDifference says what rendering would change, or returns "". It also lists the sources that it cannot see.
func (k *kustomization) findDifference() (difference string, unread []string) {
	sources := sourceList{files: map[string][]manifest.Resource{}, visited: map[string]bool{}}
	sources.add(k, k.applied)
	var resources []manifest.Resource
	for _, path := range slices.Sorted(maps.Keys(sources.files)) {
		if _, isApplied := k.applied[path]; !isApplied && len(sources.files[path]) > 0 {
			return "it includes " + path, nil
		}
		resources = append(resources, sources.files[path]...)
	}
	for _, path := range slices.Sorted(maps.Keys(k.applied)) {
		_, isListed := sources.files[path]
		if !isListed && len(k.applied[path]) > 0 && filepath.Dir(path) == k.resolve(".") {
			return "it leaves out " + filepath.Base(path), nil
		}
	}
	for _, each := range sources.kustomizations {
		if change := each.findChange(resources); change != "" {
			return change, nil
		}
	}
	return "", sources.unread
}

// sourceList is all that a kustomization includes.
type sourceList struct {
	files          map[string][]manifest.Resource
	kustomizations []*kustomization
	unread         []string
	visited        map[string]bool // folders
}

func (s *sourceList) add(k *kustomization, applied map[string][]manifest.Resource) {
	s.kustomizations = append(s.kustomizations, k)
	if len(k.Generators)+len(k.HelmCharts) > 0 {
		s.unread = append(s.unread, "the output of its generators and charts")
	}
	for _, source := range slices.Concat(k.Resources, k.Bases, k.Components) {
		path := k.resolve(source)
		if resources, isApplied := applied[path]; isApplied {
			s.files[path] = resources
		} else if !s.addOther(path, applied) {
			s.unread = append(s.unread, fmt.Sprintf("%.200q", source))
		}
	}
}

// addOther adds a file or a folder that is not among the run's files. It reports false if that cannot be read.
func (s *sourceList) addOther(path string, applied map[string][]manifest.Resource) bool {
	if f, isFile := readRegularFile(path); isFile {
		s.files[path] = manifest.ListResources(f)
		return true
	}
	folder, err := filepath.EvalSymlinks(path)
	if err != nil || s.visited[folder] {
		return err == nil
	}
	s.visited[folder] = true
	for _, name := range kustomizationNames {
		if f, isFile := readRegularFile(filepath.Join(path, name)); isFile {
			nested, err := parseKustomization(f)
			if err == nil {
				s.add(nested, applied)
			}
			return err == nil
		}
	}
	return false
}

func readRegularFile(path string) (manifest.File, bool) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > manifest.MaxBytes {
		return manifest.File{}, false
	}
	data, err := readAtMost(path, manifest.MaxBytes)
	return manifest.File{Name: path, Data: data}, err == nil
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
			if slices.ContainsFunc(resources, target.Select.matches) {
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

func (s selector) matches(r manifest.Resource) bool {
	matches := func(pattern, text string) bool {
		isMatch, err := regexp.MatchString("^(?:"+pattern+")$", text)
		return pattern == "" || isMatch || err != nil
	}
	return matches(s.Group, "kafka.strimzi.io") && matches(s.Kind, r.Kind) && matches(s.Name, r.Name)
}

// mayChange reports whether a patch can reach one of the resources, and change more than its labels and annotations.
func (k *kustomization) mayChange(p patch, resources []manifest.Resource) bool {
	f := manifest.File{Data: []byte(p.Patch)}
	if p.Target != nil && !slices.ContainsFunc(resources, p.Target.matches) {
		return false
	}
	if p.Path != "" {
		var isFile bool
		if f, isFile = readRegularFile(k.resolve(p.Path)); !isFile {
			return true
		}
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
