package manifest

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"weir/internal/common/base/lazy"
	"weir/internal/common/base/textfile"
	"weir/internal/common/security/acl"
)

// MaxBytes is the most that the files of one run may hold together.
const MaxBytes = 8 << 20

const (
	maxEntries   = 400_000   // of one file, as written
	maxNodes     = 1_000_000 // of all files, with aliases expanded
	bytesPerNode = 32        // longer text counts as several nodes
	maxDepth     = 64
	maxProblems  = 20
)

// File is a name for messages, and the bytes as they were saved.
type File struct {
	Name string
	Data []byte
}

// parser collects problems instead of stopping at the first.
type parser struct {
	spec           *Spec
	file           string
	problems       []error
	nodes          int
	hasDocument    bool
	strimziCluster string
	namespaces     namespaces
}

func newParser() *parser {
	return &parser{
		spec: &Spec{
			Topics: map[string]Topic{}, Prefixes: map[string]Position{}, Users: map[string]User{},
			ACLs: map[acl.Entry]Position{}, Principals: map[string]bool{}, Quotas: map[string]Quota{},
			Accounts: map[string]Position{}, Subjects: map[string]Subject{},
		},
		namespaces: newNamespaces(),
	}
}

// Parse reads files into one Spec. Its error has a line for each problem.
func Parse(files ...File) (*Spec, error) {
	size := 0
	for _, f := range files {
		size += len(f.Data)
		if size > MaxBytes {
			return nil, fmt.Errorf("%s: the files are larger than %d MiB; apply them in parts", f.Name, MaxBytes>>20)
		}
	}
	p := parseFiles(files...)
	if len(p.problems) > 0 && len(files) > 1 {
		p = parseFiles(dropSchemaFiles(files)...)
	}
	if len(p.problems) > 0 {
		return nil, errors.Join(p.problems...)
	}
	if !p.hasDocument {
		lines := append(p.spec.Warnings, "the files declare no topics, users, ACLs or quotas")
		return nil, errors.New(strings.Join(lines, "\n"))
	}
	return p.spec, nil
}

func parseFiles(files ...File) *parser {
	p := newParser()
	for _, f := range files {
		p.file = f.Name
		if err := p.readFile(f.Data); err != nil {
			p.problems = append(p.problems, err)
		}
	}
	p.checkNamespaces()
	return p
}

func (p *parser) readFile(data []byte) error {
	text, err := textfile.Decode(data)
	if err != nil {
		return fmt.Errorf("%s: %w", p.file, err)
	}
	if err := p.checkText(text); err != nil {
		return err
	}
	// The library refuses this directive. The version does not matter here, because values are read as text.
	if strings.HasPrefix(text, "%YAML 1.2") {
		text = "#" + text
	}
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return ExplainSyntax(p.file, text, err)
		}
		if !p.countNodes(&document, 0) {
			return fmt.Errorf("%s: the document is too large or too deep once its aliases are expanded",
				p.locate(&document))
		}
		for _, root := range document.Content {
			p.readDocument(root)
		}
	}
}

// checkText runs before the library, which needs hundreds of bytes for an entry and names no line for a bad byte.
func (p *parser) checkText(text string) error {
	entries := 0
	for _, mark := range []string{",", ":", "- ", "-\t", "-\n", "[", "{", "?"} {
		entries += strings.Count(text, mark)
	}
	if entries > maxEntries {
		return fmt.Errorf("%s: the file has more than %d entries; apply it in parts", p.file, maxEntries)
	}
	at := Position{File: p.file}
	for line := range strings.Lines(text) {
		at.Line++
		if !utf8.ValidString(line) {
			return fmt.Errorf("%s: the line is not valid UTF-8; save the file as UTF-8", at)
		}
	}
	return nil
}

// countNodes reports whether the files are still within their limits. That also ends an alias that contains itself.
func (p *parser) countNodes(n *yaml.Node, depth int) bool {
	n = resolve(n)
	p.nodes += 1 + len(n.Value)/bytesPerNode
	if p.nodes > maxNodes || depth > maxDepth {
		return false
	}
	for _, child := range n.Content {
		if !p.countNodes(child, depth+1) {
			return false
		}
	}
	return true
}

var (
	syntaxLine    = lazy.Regexp(`^line (\d+): (.*)`)
	unknownAnchor = lazy.Regexp(`unknown anchor '(.*)' referenced`)
	bareStar      = lazy.Regexp(`(?m): +\* *([,}]|$)`)
)

const templateAdvice = "; if the file is a template, render it first"

// ExplainSyntax adds the likely cause to an error of the YAML library.
func ExplainSyntax(file, text string, err error) error {
	where, message := file, strings.TrimPrefix(err.Error(), "yaml: ")
	if match := unknownAnchor().FindStringSubmatch(message); match != nil { // the name may be a password
		before, _, _ := strings.Cut(text, "*"+match[1])
		at := Position{file, 1 + strings.Count(before, "\n")}
		return fmt.Errorf("%s: this alias has no anchor; text that begins with * needs quotes", at)
	}
	if match := syntaxLine().FindStringSubmatch(message); match != nil {
		where, message = file+":"+match[1], match[2]
	}
	switch {
	case strings.Contains(text, "{{"):
		message += templateAdvice
	case strings.Contains(text, "```"):
		message += "; remove Markdown's ``` lines"
	case strings.Contains(message, "escape"):
		message += `; write the character itself, such as / for \/, or use single quotes`
	case strings.Contains(text, "\u00a0"):
		message += "; replace the file's no-break spaces with plain ones"
	case strings.Contains(text, "\n\t"):
		message += "; indent with spaces, not with tabs"
	case bareStar().MatchString(text):
		message += `; write * in quotes, as "*"`
	}
	return fmt.Errorf("%s: invalid YAML: %s", where, message)
}

func (p *parser) readDocument(root *yaml.Node) {
	if isNull(root) {
		return
	}
	entries := p.readEntries(root)
	if slices.ContainsFunc(entries, func(e entry) bool { return e.key.Value == "kind" }) {
		p.readResource(root, indexEntries(entries))
		return
	}
	p.readNative(entries)
}

func (p *parser) locate(n *yaml.Node) Position { return Position{p.file, n.Line} }

func (p *parser) hasGivenUp() bool { return len(p.problems) >= maxProblems }

func (p *parser) failf(n *yaml.Node, format string, args ...any) {
	if !p.hasGivenUp() {
		p.problems = append(p.problems, errors.New(p.locate(n).Sprintf(format, args...)))
	}
}

func (p *parser) warnf(n *yaml.Node, format string, args ...any) {
	p.spec.Warnings = append(p.spec.Warnings, p.locate(n).Sprintf(format, args...))
}
