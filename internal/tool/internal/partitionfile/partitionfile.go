// Package partitionfile reads the JSON files with partitions that several of Apache Kafka's tools take.
package partitionfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

// ErrJSON is what text without meaning leads to. What the tools say then differs.
var ErrJSON = errors.New("not JSON")

// Object is a JSON object.
type Object map[string]any

// Read reads a file. Its content may be no JSON: an error that is ErrJSON.
func Read(path string) (Object, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, &cli.Failure{Text: "Unable to read file " + path, Hint: err.Error(), Code: 1}
	}
	var out Object
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber() // a float64 would round large offsets
	// Unmarshal also refuses what stands behind the object.
	if err := cmp.Or(json.Unmarshal(text, new(json.RawMessage)), d.Decode(&out)); err != nil {
		return nil, fmt.Errorf("%w: %s, %w", ErrJSON, path, place(text, err))
	}
	return out, nil
}

// place says in which line something is wrong.
func place(text []byte, err error) error {
	var syntax *json.SyntaxError
	if errors.As(err, &syntax) {
		return fmt.Errorf("line %d: %w", 1+strings.Count(string(text[:min(int(syntax.Offset), len(text))]), "\n"), err)
	}
	return err
}

// Version refuses files of a form that came later.
func (o Object) Version() error {
	if v, ok := o["version"]; ok && v != json.Number("1") {
		return cli.Failf("Not supported version field value %v", v)
	}
	return nil
}

// Objects is a list of objects; ok is false when the field is missing.
func (o Object) Objects(field string) (list []Object, ok bool, err error) {
	value, ok := o[field]
	if !ok {
		return nil, false, nil
	}
	items, err := items(value)
	for _, item := range items {
		one, is := item.(map[string]any)
		if !is {
			return nil, true, unlike("JSON object", item)
		}
		list = append(list, one)
	}
	return list, true, err
}

func items(value any) ([]any, error) {
	list, ok := value.([]any)
	if !ok {
		return nil, unlike("JSON array", value)
	}
	return list, nil
}

func unlike(wanted string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return cli.Failf("Expected `%s` value, received %s", wanted, text)
}

func (o Object) field(name string) (any, error) {
	value, ok := o[name]
	if !ok {
		return nil, cli.Failf("No such field exists: `%s`", name)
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
		return "", unlike("String", value)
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
	return whole(value, bits)
}

func whole(value any, bits int) (int64, error) {
	text, _ := value.(json.Number)
	n, err := strconv.ParseInt(string(text), 10, bits)
	if err != nil {
		return 0, unlike("Integer", value)
	}
	return n, nil
}

// Ints is a field with a list of whole numbers.
func (o Object) Ints(name string) ([]int32, error) {
	value, err := o.field(name)
	if err != nil {
		return nil, err
	}
	list, err := items(value)
	out := []int32{}
	for _, item := range list {
		n, err := whole(item, 32)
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
	list, err := items(value)
	var out []string
	for _, item := range list {
		text, ok := item.(string)
		if !ok {
			return nil, unlike("String", item)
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
	for i, p := range list {
		if slices.Contains(list[:i], p) && !slices.Contains(out, p.String()) {
			out = append(out, p.String())
		}
	}
	return out
}
