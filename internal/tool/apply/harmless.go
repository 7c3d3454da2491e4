package apply

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/internal/admin/manifest"
	"weir/internal/base/lazy"
	"weir/internal/base/textfile"
)

// harmlessKeys change no topic or user.
var harmlessKeys = []string{
	"apiversion", "kind", "metadata", "buildmetadata", "sortoptions", "images", "imagetags", "replicas",
	"generatoroptions", "helmglobals", "openapi",
}

var (
	// harmlessField matches the fields that decide nothing about a topic or a user. A field is a path with dots.
	harmlessField = lazy.Regexp(`^(metadata\.|status\b|spec\.(template|.*([lL]abels|annotations|[sS]elector))\b)`)
	// decisiveField matches the exceptions.
	decisiveField = lazy.Regexp(`\*|^metadata\.(name|\$patch|labels(\.strimzi\.io/cluster|\.\$patch)?|` +
		`annotations\.strimzi\.io/(managed|pause-reconciliation))$`)
)

const (
	anyField     = "*"
	labelField   = "metadata.labels."
	clusterLabel = "strimzi.io/cluster"
)

// kustomization has the keys that need a closer look. The library expects a field's name in lower case.
type kustomization struct {
	Resources, Bases, Components        []string
	ConfigMapGenerator, SecretGenerator []struct{ Files []string } // each is PATH or KEY=PATH
	Namespace, NamePrefix, NameSuffix   string
	CommonLabels, CommonAnnotations     map[string]string
	Labels                              []struct {
		Pairs  map[string]string
		Fields []fieldSpec
	}
	Patches, PatchesJSON6902            []patch
	PatchesStrategicMerge, Transformers []string // each is a path or the text itself
	Replacements                        []struct {
		Path    string
		Targets []struct {
			Select     selector
			FieldPaths []string `yaml:"fieldPaths"`
		}
	}
	Others map[string]yaml.Node `yaml:",inline"`
	dir    string
}

type patch struct {
	Path, Patch string
	Target      *selector
	Options     map[string]bool // each allows another name or kind
}

type fieldSpec struct{ Kind, Path string }

type selector struct {
	Group, Version, Kind, Name string // regular expressions
	Labels                     string `yaml:"labelSelector"`
}

// edit says that a key may write to a field of the resources that its target selects.
type edit struct {
	key, field     string
	target         selector
	resources      []manifest.Resource
	originalName   string // the target's name without what earlier edits have added
	prefix, suffix string // that it adds to names
}

func (k *kustomization) listUnreadKeys() (parts []string) {
	for _, key := range slices.Sorted(maps.Keys(k.Others)) {
		if !slices.Contains(harmlessKeys, key) {
			parts = append(parts, fmt.Sprintf("the key %.80q", key))
		}
	}
	return parts
}

// findPlace lets the folder stand for a namespace that a patch sets.
func (k *kustomization) findPlace(edits []edit) manifest.Place {
	place := manifest.Place{Namespace: k.Namespace}
	for _, labels := range k.Labels {
		place.Cluster = cmp.Or(labels.Pairs[clusterLabel], place.Cluster)
	}
	place.Cluster = cmp.Or(k.CommonLabels[clusterLabel], place.Cluster)
	if slices.ContainsFunc(edits, func(e edit) bool { return e.field == "metadata.namespace" && e.mayApply(edits) }) {
		place.Namespace = cmp.Or(place.Namespace, "patched in "+k.dir)
	}
	return place
}

// findDoubt describes the first edit that is not known to be harmless, or returns "".
func findDoubt(edits []edit) string {
	for _, e := range edits {
		isHarmless := harmlessField().MatchString(e.field) && !decisiveField().MatchString(e.field)
		isPlace := e.key == "labels" && e.field == labelField+clusterLabel
		if !isHarmless && !isPlace && e.mayApply(edits) {
			return fmt.Sprintf("its %s may change %.80s in a KafkaTopic or a KafkaUser",
				e.key, strings.ReplaceAll(e.field, anyField, "anything"))
		}
	}
	return ""
}

// mayApply is false only if the target excludes each resource, whatever names and labels the other edits give it.
func (e edit) mayApply(all []edit) bool {
	var required []string // of a label selector, only KEY and KEY=VALUE are relied on
	for requirement := range strings.SplitSeq(strings.ReplaceAll(e.target.Labels, " ", ""), ",") {
		key, _, _ := strings.Cut(requirement, "=")
		setsLabel := func(other edit) bool {
			return other.field == labelField+key && other.target != e.target && other.selectsAny(nil)
		}
		if key != "" && !strings.ContainsAny(e.target.Labels, "(!<>") && !slices.ContainsFunc(all, setsLabel) {
			required = append(required, strings.Replace(requirement, "==", "=", 1))
		}
	}
	return e.selectsAny(required)
}

func (e edit) selectsAny(requiredLabels []string) bool {
	group, version := compilePattern(e.target.Group), compilePattern(e.target.Version)
	kind, name := compilePattern(e.target.Kind), compilePattern(e.target.Name)
	return group("kafka.strimzi.io") && slices.ContainsFunc(e.resources, func(r manifest.Resource) bool {
		lacks := func(requirement string) bool {
			key, wanted, hasValue := strings.Cut(requirement, "=")
			value, exists := r.Labels[key]
			return !exists || hasValue && value != wanted
		}
		isNamed := name(r.Name) || e.originalName == r.Name
		return version(r.Version) && kind(r.Kind) && isNamed && !slices.ContainsFunc(requiredLabels, lacks)
	})
}

// compilePattern lets an empty or invalid pattern match everything.
func compilePattern(pattern string) (matches func(string) bool) {
	compiled, err := regexp.Compile("^(?:" + pattern + ")$")
	if pattern == "" || err != nil {
		return func(string) bool { return true }
	}
	return compiled.MatchString
}

// editList collects the edits of some resources.
type editList struct {
	resources []manifest.Resource
	edits     []edit
}

func (l *editList) add(key string, target selector, path string) {
	path = strings.NewReplacer("[", "", "]", "", `\`, "").Replace(strings.TrimPrefix(path, "."))
	e := edit{key: key, field: cmp.Or(path, anyField), target: target, resources: l.resources}
	e.originalName = target.Name
	for _, earlier := range slices.Backward(l.edits) {
		e.originalName = strings.TrimSuffix(strings.TrimPrefix(e.originalName, earlier.prefix), earlier.suffix)
	}
	l.edits = append(l.edits, e)
}

// addTree adds each field that a value sets below a path with dots.
func (l *editList) addTree(key string, target selector, path string, value any) {
	fields, _ := value.(map[string]any)
	if len(fields) == 0 {
		l.add(key, target, path)
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		l.addTree(key, target, path+"."+name, fields[name])
	}
}

func (l *editList) addLabels(key string, labels map[string]string, fields ...fieldSpec) {
	for _, f := range fields {
		for _, name := range slices.Sorted(maps.Keys(labels)) {
			l.add(key, selector{Kind: f.Kind}, strings.ReplaceAll(f.Path, "/", ".")+"."+name)
		}
	}
}

// listEdits returns the edits that follow the earlier ones. Most patches come before a change of names.
func (k *kustomization) listEdits(resources []manifest.Resource, earlier []edit) []edit {
	l := &editList{resources: resources, edits: slices.Clone(earlier)}
	for _, p := range k.Patches {
		l.addPatch(k, p)
	}
	if k.NamePrefix+k.NameSuffix != "" {
		hasOwnName := func(r manifest.Resource) bool { return r.HasTopicName }
		renamed := slices.DeleteFunc(slices.Clone(resources), hasOwnName)
		l.edits = append(l.edits, edit{
			key: "namePrefix or nameSuffix", field: "metadata.name", resources: renamed,
			prefix: k.NamePrefix, suffix: k.NameSuffix,
		})
	}
	l.addLabels("commonAnnotations", k.CommonAnnotations, fieldSpec{Path: "metadata/annotations"})
	l.addLabels("labels", k.CommonLabels, fieldSpec{Path: "metadata/labels"})
	for _, labels := range k.Labels {
		l.addLabels("labels", labels.Pairs, append(labels.Fields, fieldSpec{Path: "metadata/labels"})...)
	}
	for _, p := range k.listPatches()[len(k.Patches):] {
		l.addPatch(k, p)
	}
	for _, source := range k.Transformers {
		l.addTransformers(k, source)
	}
	for _, r := range k.Replacements {
		if r.Path != "" {
			l.add("replacements", selector{}, anyField)
		}
		for _, target := range r.Targets {
			if len(target.FieldPaths) == 0 {
				l.add("replacements", target.Select, "metadata.name")
			}
			for _, path := range target.FieldPaths {
				if strings.Count(path, ".") < 2 { // it may be a whole mapping
					path += "." + anyField
				}
				l.add("replacements", target.Select, path)
			}
		}
	}
	return l.edits[len(earlier):]
}

func (k *kustomization) listPatches() []patch {
	all := slices.Concat(k.Patches, k.PatchesJSON6902)
	for _, source := range k.PatchesStrategicMerge {
		all = append(all, parseSource(source))
	}
	return all
}

// parseSource takes a path or the text itself.
func parseSource(source string) patch {
	if strings.Contains(source, ":") {
		return patch{Patch: source}
	}
	return patch{Path: source}
}

// readDocuments reports whether all of a patch's or a transformer's text could be read.
func readDocuments[T any](k *kustomization, p patch) (documents []T, isRead bool) {
	f := manifest.File{Data: []byte(p.Patch)}
	if p.Path != "" {
		f, _ = readRegularFile(k.resolve(p.Path))
	}
	text, err := textfile.Decode(f.Data)
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for err == nil {
		var document T
		err = decoder.Decode(&document)
		if err == nil {
			documents = append(documents, document)
		}
	}
	return documents, errors.Is(err, io.EOF) && f.Data != nil
}

func (l *editList) addPatch(k *kustomization, p patch) {
	target := *cmp.Or(p.Target, new(selector))
	documents, isRead := readDocuments[any](k, p)
	if !isRead {
		l.add("patches", target, anyField)
	}
	for _, document := range documents {
		switch document := document.(type) {
		case nil:
		case []any:
			l.addJSONPatch(target, document)
		case map[string]any:
			l.addMergePatch(p, document)
		default:
			l.add("patches", target, anyField)
		}
	}
}

func (l *editList) addJSONPatch(target selector, operations []any) {
	for _, item := range operations {
		operation, _ := item.(map[string]any)
		path := strings.NewReplacer("/", ".", "~1", "/").Replace(fmt.Sprint(operation["path"]))
		l.add("patches", target, path) // it replaces all that is there
		l.addTree("patches", target, path, operation["value"])
		if operation["op"] == "move" {
			l.add("patches", target, anyField)
		}
	}
}

func (l *editList) addMergePatch(p patch, merged map[string]any) {
	kind, _ := merged["kind"].(string)
	if items, isList := merged["items"].([]any); isList && strings.HasSuffix(kind, "List") {
		for _, item := range items {
			fields, _ := item.(map[string]any)
			l.addMergePatch(p, fields)
		}
		return
	}
	target := *cmp.Or(p.Target, &selector{Kind: kind})
	if !slices.Contains(slices.Collect(maps.Values(p.Options)), true) { // these only say which resource is meant
		metadata, _ := merged["metadata"].(map[string]any)
		delete(metadata, "name")
		if len(metadata) == 0 {
			delete(merged, "metadata")
		}
		delete(merged, "apiVersion")
		delete(merged, "kind")
	}
	if len(merged) > 0 {
		l.addTree("patches", target, "", merged)
	}
}

// addTransformers knows only the built-in one for labels.
func (l *editList) addTransformers(k *kustomization, source string) {
	type transformer struct {
		APIVersion string `yaml:"apiVersion"`
		Kind       string
		Labels     map[string]string
		FieldSpecs []fieldSpec `yaml:"fieldSpecs"`
	}
	transformers, isKnown := readDocuments[transformer](k, parseSource(source))
	for _, t := range transformers {
		isKnown = isKnown && t.APIVersion == "builtin" && t.Kind == "LabelTransformer"
		l.addLabels("transformers", t.Labels, t.FieldSpecs...)
	}
	if !isKnown {
		l.add("transformers", selector{}, anyField)
	}
}
