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

// A kustomization defines what Kubernetes gets from its folder. This command does not render one. It accepts one that
// lists the same topics and users as the run, and whose edits are all known to be harmless.

var kustomizationNames = []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}

func isKustomization(path string) bool {
	return slices.Contains(kustomizationNames, filepath.Base(path))
}

// resolveKustomizations returns the files without the kustomizations, their patches, and the resources that Kubernetes
// gets only as the text of a ConfigMap or a Secret. Each file has the place that its kustomization gives it.
func resolveKustomizations(files []manifest.File) (kept []manifest.File, warnings []string, _ error) {
	if !slices.ContainsFunc(files, func(f manifest.File) bool { return isKustomization(f.Name) }) {
		return files, warnOfUnreadKustomizations(files), nil
	}
	folders, files, err := reviewFolders(files)
	if err != nil {
		return nil, nil, err
	}
	for _, r := range folders {
		if r.doubt != "" {
			const format = "%s: %s, so Kubernetes may get other topics or users than these files declare; " +
				"render the folder first: kubectl kustomize %s | weir apply -"
			return nil, nil, fmt.Errorf(format, r.name, r.doubt, cli.Quote(filepath.Dir(r.name)))
		}
		for _, part := range r.unread {
			const format = "%s: %s is not read; if it adds or changes topics or users, " +
				"apply the output of kubectl kustomize"
			warnings = append(warnings, fmt.Sprintf(format, r.name, part))
		}
	}
	for _, f := range files {
		path := makeAbsolute(f.Name)
		places := listPlaces(folders, path)
		isEmbedded := slices.ContainsFunc(folders, func(r *review) bool { return r.embedded[path] })
		switch {
		case len(places) > 0:
			for _, place := range places {
				kept = append(kept, manifest.File{Name: f.Name, Data: f.Data, Place: place})
			}
		case isEmbedded && len(manifest.ListResources(f)) > 0:
			const advice = ", which Kubernetes gets only inside a ConfigMap or a Secret; to apply it, give it alone"
			warnings = append(warnings, "skipped "+f.Name+advice)
		default:
			kept = append(kept, f)
		}
	}
	return kept, warnings, nil
}

// reviewFolders reviews each kustomization, and returns the files that are neither kustomizations nor patches.
func reviewFolders(files []manifest.File) (folders []*review, _ []manifest.File, _ error) {
	kustomizations := map[string]*kustomization{}
	isPatch := map[string]bool{}
	for _, f := range files {
		if !isKustomization(f.Name) {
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
		return isKustomization(f.Name) || isPatch[makeAbsolute(f.Name)]
	})
	applied := map[string][]manifest.Resource{}
	for _, f := range files {
		applied[makeAbsolute(f.Name)] = manifest.ListResources(f)
	}
	for _, name := range slices.Sorted(maps.Keys(kustomizations)) {
		folders = append(folders, reviewFolder(name, kustomizations[name], applied))
	}
	return folders, files, nil
}

// listPlaces returns where the outermost kustomizations that include a file put its resources.
func listPlaces(folders []*review, path string) (places []manifest.Place) {
	for _, r := range folders {
		place, isIncluded := r.places[path]
		isNested := slices.ContainsFunc(folders, func(other *review) bool { return other.nested[r.folder] })
		if isIncluded && !isNested && !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return places
}

// warnOfUnreadKustomizations names the kustomizations that may change a file that was given without them.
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
		if doubt := findDoubt(k.listEdits(resources, nil)); doubt != "" {
			const format = "the kustomization in %s is ignored, although %s; to obey it, run: " +
				"kubectl kustomize %s | weir apply -"
			warnings = append(warnings, fmt.Sprintf(format, folder, doubt, cli.Quote(folder)))
		}
	}
	return warnings
}

// review is what a kustomization and those that it includes do with the run's files. Its paths are absolute.
type review struct {
	name, folder string
	applied      map[string][]manifest.Resource // of the run's files
	places       map[string]manifest.Place      // of the files that are included
	embedded     map[string]bool                // the files that become part of a ConfigMap or a Secret
	nested       map[string]bool                // the folders that are included
	isOpen       map[string]bool                // the folders that are being followed
	edits        []edit

	doubt  string // the first reason to refuse it
	unread []string
}

func reviewFolder(name string, k *kustomization, applied map[string][]manifest.Resource) *review {
	r := &review{
		name: name, folder: k.resolve("."), applied: applied, places: map[string]manifest.Place{},
		embedded: map[string]bool{}, nested: map[string]bool{}, isOpen: map[string]bool{},
	}
	r.follow(k, nil)
	r.doubt = cmp.Or(r.doubt, findDoubt(r.edits))
	for _, path := range slices.Sorted(maps.Keys(applied)) {
		_, isIncluded := r.places[path]
		if !isIncluded && !r.embedded[path] && len(applied[path]) > 0 && filepath.Dir(path) == r.folder {
			r.doubt = cmp.Or(r.doubt, "it leaves out "+filepath.Base(path))
		}
	}
	return r
}

// follow adds a kustomization's files to those that it acts on. A base acts only on its own, but a component also on
// those of the kustomization that names it.
func (r *review) follow(k *kustomization, paths []string) []string {
	r.unread = append(r.unread, k.listUnreadKeys()...)
	for _, g := range slices.Concat(k.ConfigMapGenerator, k.SecretGenerator) {
		for _, source := range g.Files {
			r.embedded[k.resolve(source[strings.Index(source, "=")+1:])] = true
		}
	}
	for _, source := range slices.Concat(k.Resources, k.Bases) {
		path := k.resolve(source)
		if _, isApplied := r.applied[path]; isApplied {
			paths = append(paths, path)
			continue
		}
		f, isFile := readRegularFile(path)
		if !isFile {
			paths = append(paths, r.followFolder(k, source, nil)...)
		} else if len(manifest.ListResources(f)) > 0 {
			r.doubt = cmp.Or(r.doubt, "it includes "+path)
		}
	}
	for _, source := range k.Components {
		paths = r.followFolder(k, source, paths)
	}
	var resources []manifest.Resource
	for _, path := range paths {
		resources = append(resources, r.applied[path]...)
	}
	edits := k.listEdits(resources, r.edits)
	r.edits = append(r.edits, edits...)
	place := k.findPlace(edits)
	for _, path := range paths {
		r.places[path] = manifest.Place{
			Namespace: cmp.Or(place.Namespace, r.places[path].Namespace),
			Cluster:   cmp.Or(place.Cluster, r.places[path].Cluster),
		}
	}
	return paths
}

func (r *review) followFolder(k *kustomization, source string, paths []string) []string {
	nested, err := readKustomization(k.resolve(source))
	if err != nil {
		r.unread = append(r.unread, fmt.Sprintf("%.200q (%v)", source, err))
		return paths
	}
	folder, err := filepath.EvalSymlinks(nested.dir)
	if err != nil || r.isOpen[folder] {
		r.unread = append(r.unread, fmt.Sprintf("%.200q (%v)", source, cmp.Or(err, errors.New("it includes itself"))))
		return paths
	}
	r.nested[nested.dir] = true
	r.isOpen[folder] = true
	defer delete(r.isOpen, folder)
	return r.follow(nested, paths)
}

func readKustomization(folder string) (*kustomization, error) {
	for _, name := range kustomizationNames {
		if f, isFile := readRegularFile(filepath.Join(folder, name)); isFile {
			return parseKustomization(f)
		}
	}
	return nil, errors.New("no readable file or kustomization is there")
}

func parseKustomization(f manifest.File) (*kustomization, error) {
	const maxBytes = 1 << 20
	if len(f.Data) > maxBytes {
		return nil, fmt.Errorf("%s is too large for a kustomization", f.Name)
	}
	k := &kustomization{dir: filepath.Dir(f.Name)}
	text, err := textfile.Decode(f.Data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Name, err)
	}
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return nil, manifest.ExplainSyntax(f.Name, text, err)
	}
	for _, root := range document.Content {
		for pair := range slices.Chunk(root.Content, 2) {
			pair[0].Value = strings.ToLower(pair[0].Value) // kustomize ignores the case of keys
		}
		if err := root.Decode(k); err != nil {
			return nil, fmt.Errorf("%s is not a valid kustomization: %w", f.Name, err)
		}
	}
	return k, nil
}

func (k *kustomization) resolve(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return makeAbsolute(filepath.Join(k.dir, path))
}

// makeAbsolute returns the path itself if the working directory is unknown, since all paths then stay relative.
func makeAbsolute(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		return absolute
	}
	return filepath.Clean(path)
}

func readRegularFile(path string) (manifest.File, bool) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > manifest.MaxBytes {
		return manifest.File{}, false
	}
	data, err := readAtMost(path, manifest.MaxBytes)
	return manifest.File{Name: path, Data: data}, err == nil
}
