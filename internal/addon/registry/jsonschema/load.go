package jsonschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"weir/internal/addon/registry/schema"
)

// Limits of a schema with the references that it uses. The compiler's time is quadratic in the first two.
const (
	maxObjects = 5000    // objects and booleans, each of which can be a subschema
	maxTargets = 1000    // distinct values of $ref and $id
	maxWeight  = 8 << 20 // mainly the bytes in the paths of all values, which the compiler stores
)

// The library identifies documents by URL.
const (
	rootURL      = "registry://schema/"
	referenceURL = "registry://reference/" // followed by an index and a slash
)

// loader gives the compiler the registered references and nothing else.
type loader struct {
	references      []schema.Reference
	indexes         map[string]int    // by name
	repairer        *repairer         // nil if documents are taken as they are
	absolute        map[string]string // the names of references, by their URLs relative to the root's id
	objects, weight int
	targets         map[[2]string]bool
}

// compile changes document. The draft is for documents without $schema.
func compile(document any, references []schema.Reference, draft *lib.Draft, repairer *repairer) (*lib.Schema, error) {
	l := &loader{
		references: references,
		indexes:    map[string]int{},
		repairer:   repairer,
		absolute:   map[string]string{},
		targets:    map[[2]string]bool{},
	}
	root, _ := document.(map[string]any)
	for i, r := range references {
		l.absolute[joinURL(idOf(root), r.Name)] = r.Name
		name, _, _ := strings.Cut(r.Name, "#")
		l.indexes[strings.TrimPrefix(name, "./")] = i
	}
	repairer.repairDocument(document)
	if err := l.prepare(document, position{}); err != nil {
		return nil, err
	}
	c := lib.NewCompiler()
	c.DefaultDraft(draft)
	c.UseLoader(l)
	c.UseRegexpEngine(func(text string) (lib.Regexp, error) { return &pattern{text: text}, nil })
	if err := c.AddResource(rootURL, document); err != nil {
		return nil, err
	}
	compiled, err := c.Compile(rootURL)
	if failed, ok := errors.AsType[*lib.LoadURLError](err); ok {
		return nil, failed.Err
	}
	if invalid, ok := errors.AsType[*lib.SchemaValidationError](err); ok {
		err = shortenError(invalid.Err)
		if invalid.URL != rootURL+"#" {
			err = fmt.Errorf("%s: %w", invalid.URL, err)
		}
	}
	if err != nil {
		return nil, errors.New(l.restoreNames(err.Error()))
	}
	return compiled, nil
}

func urlOf(index int) string { return referenceURL + strconv.Itoa(index) + "/" }

// restoreNames removes our URLs from a message.
func (l *loader) restoreNames(message string) string {
	pairs := []string{rootURL, ""}
	for i, r := range l.references {
		pairs = append(pairs, urlOf(i)+"#", r.Name+"#", urlOf(i), "")
	}
	return clip(strings.NewReplacer(pairs...).Replace(clip(message)))
}

// Load implements lib.URLLoader.
func (l *loader) Load(url string) (any, error) {
	// The library trusts documents of json-schema.org, and would compile them unchecked.
	trusted := strings.Contains(url, "://json-schema.org/")
	for i, r := range l.references {
		if trusted || url != urlOf(i) && url != r.Name && l.absolute[url] != r.Name {
			continue
		}
		document, err := decode(r.Text)
		if err == nil {
			l.repairer.repairDocument(document)
			err = l.prepare(document, position{base: url})
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", clip(r.Name), err)
		}
		return document, nil
	}
	return nil, fmt.Errorf("%s: %w", l.restoreNames(url), errUnresolved)
}

var errUnresolved = errors.New("not a known draft or one of the schema's references; the registry fetches no URL or file")

// position describes where in a document a value is.
type position struct {
	base      string // the enclosing values of $id, joined
	urn       bool   // the base has no path that a relative reference could replace
	pathBytes int
	names     bool // the value's keys are names, not keywords
	literal   bool // the value is data, not a schema
}

var (
	nameKeywords    = []string{"properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas", "dependentRequired"}
	literalKeywords = []string{"const", "enum", "default", "examples"}
	listKeywords    = []string{"allOf", "anyOf", "oneOf", "items", "prefixItems", "examples"}
)

// prepare applies the limits, and points each $ref that names a reference at it, whatever $id is in force.
// The limits cover data too, because a $ref can point into it.
func (l *loader) prepare(v any, at position) error {
	l.weight += at.pathBytes + len(at.base) + 16
	switch {
	case l.objects >= maxObjects:
		return fmt.Errorf("%w: the schema has more than %d objects and booleans", schema.ErrLimit, maxObjects)
	case len(l.targets) > maxTargets:
		return fmt.Errorf("%w: the schema has more than %d different values of $ref and $id", schema.ErrLimit, maxTargets)
	case l.weight > maxWeight:
		return errTooLarge
	}
	switch v := v.(type) {
	case json.Number:
		l.weight += digits(v)
	case bool:
		l.countObject(at)
	case []any:
		at.pathBytes += 4
		for _, item := range v {
			if err := l.prepare(item, at); err != nil {
				return err
			}
		}
	case map[string]any:
		l.countObject(at)
		return l.prepareObject(v, at)
	}
	return nil
}

func (l *loader) countObject(at position) {
	l.objects++
	l.weight += at.pathBytes * l.objects / 256 // the compiler compares its path with each earlier one
}

var errTooLarge = fmt.Errorf("%w: the schema is too complex to compile", schema.ErrLimit)

func (l *loader) prepareObject(v map[string]any, at position) error {
	for _, keyword := range []string{"id", "$id"} {
		if id, _ := v[keyword].(string); id != "" && !strings.HasPrefix(id, "#/") {
			l.targets[[2]string{at.base, id}] = true
			at.base += id
			if _, rest, absolute := strings.Cut(id, ":"); absolute {
				at.urn = !strings.HasPrefix(rest, "/")
			}
		}
	}
	for _, key := range sortedKeys(v) {
		if err := l.prepareKeyword(v, key, at); err != nil {
			return err
		}
		inner, before := at, l.weight
		inner.pathBytes += len(key) + 1
		inner.names = !at.names && slices.Contains(nameKeywords, key)
		inner.literal = at.literal || !at.names && slices.Contains(literalKeywords, key)
		if err := l.prepare(v[key], inner); err != nil {
			return err
		}
		// In a list that must have no duplicates, the library may compare each array or object with all others.
		if list, ok := v[key].([]any); ok && (at.names || !slices.Contains(listKeywords, key)) {
			each := (l.weight - before) / 16
			for _, item := range list {
				if len(members(item)) > 0 {
					l.weight += each
				}
			}
		}
		if l.weight > maxWeight {
			return errTooLarge
		}
	}
	return nil
}

func (l *loader) prepareKeyword(v map[string]any, key string, at position) error {
	switch key {
	case "minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties", "minContains", "maxContains":
		// The library would let the number overflow.
		if n, ok := v[key].(json.Number); ok && !rational(n).Num().IsInt64() {
			return fmt.Errorf("%w: %s does not fit in 63 bits", schema.ErrLimit, key)
		}
	case "$ref", "$dynamicRef", "$recursiveRef":
		target, _ := v[key].(string)
		l.targets[[2]string{at.base, target}] = true
		name, fragment, _ := strings.Cut(target, "#")
		if at.literal || name == "" {
			return nil
		}
		if i, ok := l.indexes[strings.TrimPrefix(name, "./")]; ok {
			v[key] = urlOf(i) + "#" + fragment
		} else if at.urn && !strings.Contains(name, ":") {
			// The library would resolve it to the enclosing schema.
			return fmt.Errorf("%s: %w", clip(name), errUnresolved)
		}
	}
	return nil
}
