// Package partitionfile reads the JSON files with partitions that several of Apache Kafka's tools take.
package partitionfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// ErrJSON is what text without meaning leads to. What the tools say then differs.
var ErrJSON = errors.New("not JSON")

// Object is a JSON object.
type Object map[string]any

// Read reads a file whose field list holds entries with these fields; it hints at all others. Content that is no JSON gives an
// error that is ErrJSON.
func Read(e *cli.Env, path, list string, fields ...string) (Object, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, &cli.Failure{Text: "Unable to read file " + path, Hint: err.Error(), Code: 1}
	}
	out, repeated, err := parse(data)
	if err != nil {
		return nil, fmt.Errorf("%w: %s, %w", ErrJSON, path, err)
	}
	for _, name := range repeated {
		e.Hint("%s: \"%s\" appears twice in one object; only the last counts", path, name)
	}
	unknown := map[string]string{} // the suggestion for each field
	note := func(o Object, known []string) {
		for name := range o {
			if _, noted := unknown[name]; !noted && !slices.Contains(known, name) {
				unknown[name] = cli.Suggest(name, known)
			}
		}
	}
	note(out, []string{"version", list})
	entries, _ := out[list].([]any)
	for _, entry := range entries {
		o, _ := entry.(map[string]any)
		note(o, fields)
	}
	for _, name := range slices.Sorted(maps.Keys(unknown)) {
		e.Hint("%s: unknown field \"%s\" is ignored%s", path, name, unknown[name])
	}
	if _, ok := out[list]; !ok {
		e.Hint("%s has no \"%s\"", path, list)
	}
	return out, nil
}

// ReadList is Read for a file of version 1, and returns the entries of its list; ok is false if that is missing.
func ReadList(e *cli.Env, path, list string, fields ...string) (entries []Object, ok bool, _ error) {
	file, err := Read(e, path, list, fields...)
	if errors.Is(err, ErrJSON) {
		err = &cli.Failure{Text: "The input string is not a valid JSON", Hint: err.Error(), Code: 1, Cause: err}
	}
	if err := cmp.Or(err, file.Version()); err != nil {
		return nil, false, err
	}
	return file.Objects(list)
}

func parse(data []byte) (out Object, repeated []string, err error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, nil, err
	}
	// Unlike a decoder, Unmarshal refuses what stands behind the object.
	if err := json.Unmarshal([]byte(text), new(json.RawMessage)); err != nil {
		return nil, nil, place(text, err)
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber() // a float64 would round large offsets
	twice := map[string]bool{}
	value, err := decode(d, twice)
	if err != nil {
		return nil, nil, err
	}
	out, ok := value.(map[string]any)
	if !ok && value != nil {
		return nil, nil, errors.New("the file must hold one object, in braces")
	}
	return out, slices.Sorted(maps.Keys(twice)), nil
}

// decode reads one value, and notes the fields that an object has twice.
func decode(d *json.Decoder, twice map[string]bool) (any, error) {
	open, err := d.Token()
	if _, nested := open.(json.Delim); err != nil || !nested {
		return open, err
	}
	var values []any // of an object: names and values in turn
	for d.More() {
		value, err := decode(d, twice)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	if _, err := d.Token(); err != nil || open == json.Delim('[') {
		return append([]any{}, values...), err
	}
	object := map[string]any{}
	for pair := range slices.Chunk(values, 2) {
		name, _ := pair[0].(string)
		if _, ok := object[name]; ok {
			twice[name] = true
		}
		object[name] = pair[1]
	}
	return object, nil
}

// place says in which line something is wrong.
func place(text string, err error) error {
	var syntax *json.SyntaxError
	if strings.TrimSpace(text) == "" {
		return errors.New("the file is empty")
	}
	if !errors.As(err, &syntax) {
		return err
	}
	at := max(0, min(int(syntax.Offset), len(text))-1)
	for at > 0 && !utf8.RuneStart(text[at]) {
		at--
	}
	line := 1 + strings.Count(text[:at], "\n")
	r, _ := utf8.DecodeRuneInString(text[at:])
	switch {
	case r >= utf8.RuneSelf:
		return fmt.Errorf("line %d has %+q; replace it with plain ASCII", line, r)
	case r == '/' || r == '#':
		return fmt.Errorf("line %d: JSON has no comments (%w)", line, err)
	case (r == ']' || r == '}') && strings.HasSuffix(strings.TrimSpace(text[:at]), ","):
		return fmt.Errorf("line %d: JSON allows no comma before '%c'", line, r)
	}
	return fmt.Errorf("line %d: %w", line, err)
}

// Version refuses files of a form that came later.
func (o Object) Version() error {
	v, ok := o["version"]
	if !ok || v == json.Number("1") {
		return nil
	}
	const hint = `"version" must be the number 1, without quotes`
	return &cli.Failure{Text: fmt.Sprintf("Not supported version field value %v", v), Hint: hint, Code: 1}
}

// Objects is a list of objects; ok is false when the field is missing.
func (o Object) Objects(field string) (list []Object, ok bool, err error) {
	value, ok := o[field]
	if !ok {
		return nil, false, nil
	}
	items, err := o.items(field, value)
	for _, item := range items {
		one, is := item.(map[string]any)
		if !is {
			return nil, true, o.unlike(field, "JSON object", item)
		}
		list = append(list, one)
	}
	return list, true, err
}

func (o Object) items(field string, value any) ([]any, error) {
	list, ok := value.([]any)
	if !ok {
		return nil, o.unlike(field, "JSON array", value)
	}
	return list, nil
}

func (o Object) unlike(field, wanted string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return o.refuse(field, fmt.Sprintf("Expected `%s` value, received %s", wanted, text))
}

// refuse adds the field and the entry to Apache Kafka's message, which names neither.
func (o Object) refuse(field, message string) error {
	entry, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return &cli.Failure{Text: message, Hint: fmt.Sprintf("see \"%s\" in %.200s", field, entry), Code: 1}
}

func (o Object) field(name string) (any, error) {
	value, ok := o[name]
	if !ok {
		return nil, o.refuse(name, "No such field exists: `"+name+"`")
	}
	return value, nil
}

// Text is a field with text.
func (o Object) Text(name string) (string, error) {
	value, err := o.field(name)
	if err != nil {
		return "", err
	}
	text, ok := value.(string)
	if !ok {
		return "", o.unlike(name, "String", value)
	}
	return text, nil
}

// Long is a field with a whole number.
func (o Object) Long(name string) (int64, error) { return o.integer(name, 64) }

func (o Object) integer(name string, bits int) (int64, error) {
	value, err := o.field(name)
	if err != nil {
		return 0, err
	}
	return o.whole(name, value, bits)
}

func (o Object) whole(field string, value any, bits int) (int64, error) {
	text, _ := value.(json.Number)
	n, err := strconv.ParseInt(string(text), 10, bits)
	if err != nil {
		return 0, o.unlike(field, "Integer", value)
	}
	return n, nil
}

// Ints is a field with a list of whole numbers.
func (o Object) Ints(name string) ([]int32, error) {
	value, err := o.field(name)
	if err != nil {
		return nil, err
	}
	list, err := o.items(name, value)
	out := []int32{}
	for _, item := range list {
		n, err := o.whole(name, item, 32)
		if err != nil {
			return nil, err
		}
		out = append(out, int32(n))
	}
	return out, err
}

// Texts is a field with a list of texts, nil when it is missing.
func (o Object) Texts(name string) ([]string, error) {
	value, ok := o[name]
	if !ok {
		return nil, nil
	}
	list, err := o.items(name, value)
	var out []string
	for _, item := range list {
		text, ok := item.(string)
		if !ok {
			return nil, o.unlike(name, "String", item)
		}
		out = append(out, text)
	}
	return out, err
}

// Partition is the partition that an object names.
func (o Object) Partition() (client.Partition, error) {
	topic, err := o.Text("topic")
	if err != nil {
		return client.Partition{}, err
	}
	n, err := o.integer("partition", 32)
	return client.Partition{Topic: topic, Partition: int32(n)}, err
}

// Duplicates are the partitions that a list has more than once.
func Duplicates(list []client.Partition) []string {
	var out []string
	seen := map[client.Partition]int{}
	for _, p := range list {
		if seen[p]++; seen[p] == 2 {
			out = append(out, p.String())
		}
	}
	return out
}
