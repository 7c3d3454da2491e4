package apply

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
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
	CommonLabels map[string]string `yaml:"commonLabels"`
	Labels       []struct{ Pairs map[string]string }
	Transformers []string
	ConfigMaps   []generator `yaml:"configMapGenerator"`
	Secrets      []generator `yaml:"secretGenerator"`
	Generators   []any
	HelmCharts   []any `yaml:"helmCharts"`
	dir          string
}

// generator makes a ConfigMap or a Secret. Each of its files is PATH or KEY=PATH.
type generator struct{ Files []string }

// resolveKustomizations returns the files without the kustomizations, their patches, and the resources that Kubernetes
// gets only as the text of a ConfigMap or a Secret.
func resolveKustomizations(files []manifest.File) (_ []manifest.File, warnings []string, _ error) {
	isDefinition := func(f manifest.File) bool { return isKustomization(f.Name) }
	if !slices.ContainsFunc(files, isDefinition) {
		return files, warnOfUnreadKustomizations(files), nil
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
	included, embedded := map[string]bool{}, map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(kustomizations)) {
		c := compareKustomization(kustomizations[name], applied)
		if c.difference != "" {
			const format = "%s: %s, so Kubernetes may get other topics or users than these files declare; " +
				"render the folder first: kubectl kustomize %s | weir apply -"
			return nil, nil, fmt.Errorf(format, name, c.difference, cli.Quote(filepath.Dir(name)))
		}
		for _, source := range c.unread {
			const format = "%s: %s is not read; if it has topics or users, apply the output of kubectl kustomize"
			warnings = append(warnings, fmt.Sprintf(format, name, source))
		}
		maps.Copy(included, c.included)
		maps.Copy(embedded, c.embedded)
	}
	var kept []manifest.File
	for _, f := range files {
		path := makeAbsolute(f.Name)
		if embedded[path] && !included[path] && len(applied[path]) > 0 {
			const advice = ", which Kubernetes gets only inside a ConfigMap or a Secret; to apply it, give it alone"
			warnings = append(warnings, "skipped "+f.Name+advice)
			continue
		}
		kept = append(kept, f)
	}
	return kept, warnings, nil
}

// warnOfUnreadKustomizations names the kustomizations that would change a file that was given without them.
func warnOfUnreadKustomizations(files []manifest.File) (warnings []string) {
	byFolder := map[string][]manifest.File{}
	for _, f := range files {
		byFolder[filepath.Dir(f.Name)] = append(byFolder[filepath.Dir(f.Name)], f)
	}
	for _, folder := range slices.Sorted(maps.Keys(byFolder)) {
		k, err := readKustomization(folder)
		if err != nil { // there is none, or none that Kubernetes could use
			continue
		}
		var resources []manifest.Resource
		for _, f := range byFolder[folder] {
			isFile := func(source string) bool { return k.resolve(source) == makeAbsolute(f.Name) }
			if slices.ContainsFunc(k.Resources, isFile) {
				resources = append(resources, manifest.ListResources(f)...)
			}
		}
		if change := k.findChange(resources, &labelEdits{}); change != "" && len(resources) > 0 {
			const format = "the kustomization in %s is ignored, although %s; to obey it, run: " +
				"kubectl kustomize %s | weir apply -"
			warnings = append(warnings, fmt.Sprintf(format, folder, change, cli.Quote(folder)))
		}
	}
	return warnings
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

// comparison follows a kustomization's sources, to compare what it would render with the run's files.
type comparison struct {
	applied  map[string][]manifest.Resource // those of the run's files, by absolute path
	included map[string]bool                // the files that were reached
	embedded map[string]bool                // the files that become part of a ConfigMap or a Secret
	isOpen   map[string]bool                // the folders that are being followed
	labels   labelEdits

	difference string   // the first that was found
	unread     []string // the sources that cannot be compared
}

func compareKustomization(k *kustomization, applied map[string][]manifest.Resource) *comparison {
	c := &comparison{
		applied: applied, included: map[string]bool{}, embedded: map[string]bool{}, isOpen: map[string]bool{},
	}
	c.follow(k, nil)
	folder := k.resolve(".")
	for _, path := range slices.Sorted(maps.Keys(applied)) {
		if !c.included[path] && !c.embedded[path] && len(applied[path]) > 0 && filepath.Dir(path) == folder {
			c.note("it leaves out " + filepath.Base(path))
		}
	}
	return c
}

func (c *comparison) note(difference string) { c.difference = cmp.Or(c.difference, difference) }

// follow adds a kustomization's resources to those that it acts on. A base acts only on its own, but a component also
// on those of the kustomization that names it.
func (c *comparison) follow(k *kustomization, resources []manifest.Resource) []manifest.Resource {
	if len(k.Generators)+len(k.HelmCharts) > 0 {
		c.unread = append(c.unread, "the output of its generators and charts")
	}
	for _, g := range slices.Concat(k.ConfigMaps, k.Secrets) {
		for _, source := range g.Files {
			path := source[strings.Index(source, "=")+1:]
			c.embedded[k.resolve(path)] = true
		}
	}
	for _, source := range slices.Concat(k.Resources, k.Bases) {
		path := k.resolve(source)
		own, isFile := c.listResources(path)
		if isFile {
			c.included[path] = true
		} else {
			own = c.followFolder(k, source, nil)
		}
		resources = append(resources, own...)
	}
	for _, source := range k.Components {
		resources = c.followFolder(k, source, resources)
	}
	if len(resources) > 0 {
		c.note(k.findChange(resources, &c.labels))
	}
	return resources
}

func (c *comparison) listResources(path string) (_ []manifest.Resource, isFile bool) {
	if resources, isApplied := c.applied[path]; isApplied {
		return resources, true
	}
	f, isFile := readRegularFile(path)
	resources := manifest.ListResources(f)
	if len(resources) > 0 {
		c.note("it includes " + path)
	}
	return resources, isFile
}

func (c *comparison) followFolder(k *kustomization, source string, resources []manifest.Resource) []manifest.Resource {
	nested, err := readKustomization(k.resolve(source))
	if err != nil {
		c.unread = append(c.unread, fmt.Sprintf("%.200q (%v)", source, err))
		return resources
	}
	folder, err := filepath.EvalSymlinks(nested.dir)
	if err != nil || c.isOpen[folder] {
		c.unread = append(c.unread, fmt.Sprintf("%.200q (%v)", source, cmp.Or(err, errors.New("it includes itself"))))
		return resources
	}
	c.isOpen[folder] = true
	defer delete(c.isOpen, folder)
	return c.follow(nested, resources)
}

func readKustomization(folder string) (*kustomization, error) {
	for _, name := range kustomizationNames {
		if f, isFile := readRegularFile(filepath.Join(folder, name)); isFile {
			return parseKustomization(f)
		}
	}
	return nil, errors.New("no readable file or kustomization is there")
}

func readRegularFile(path string) (manifest.File, bool) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > manifest.MaxBytes {
		return manifest.File{}, false
	}
	data, err := readAtMost(path, manifest.MaxBytes)
	return manifest.File{Name: path, Data: data}, err == nil
}
