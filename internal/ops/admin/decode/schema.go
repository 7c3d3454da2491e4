package decode

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/avro"
	"weir/internal/ops/admin/schemas"
)

// Limits of one schema file together with all that it refers to.
const (
	maxSchemaBytes = 2 << 20
	maxReferences  = 100
)

var (
	errSchemaTooLarge    = fmt.Errorf("the schema and its references have more than %d MiB", maxSchemaBytes>>20)
	errTooManyReferences = fmt.Errorf("the schema has more than %d references", maxReferences)
)

// schema is a compiled schema. It is safe for concurrent use.
type schema interface {
	format() Format
	// decode returns a payload as JSON.
	decode(payload []byte, which selector) ([]byte, error)
}

// selector says what a payload is. A message of a Protobuf file is chosen by name if there is one, else by indexes.
type selector struct {
	framed  bool // it came with a schema id
	name    string
	indexes []int

	idIgnored bool // the schema is a file, and not the text that the indexes count in
	// warn, when set, is called if the result may be another message than the writer meant.
	warn func(error)
	// branches, when set, gets the branches of Avro's unions.
	branches *[]avro.Branch
}

// source is the text of a schema, and the name under which others refer to it.
type source struct{ name, text string }

// jsonSchema stands for any JSON Schema: the payload is JSON, and it is not validated.
type jsonSchema struct{}

func (jsonSchema) format() Format { return JSONSchema }

func (jsonSchema) decode(payload []byte, _ selector) ([]byte, error) { return normalizeJSON(payload) }

func compile(format Format, main source, references []source) (s schema, err error) {
	defer func() { // anybody who can register a schema feeds these parsers, which may run inside a node
		if cause := recover(); cause != nil {
			s, err = nil, fmt.Errorf("the schema's parser failed: %v", cause)
		}
	}()
	switch format {
	case Avro:
		return compileAvro(main, references)
	case Protobuf:
		return compileProto(main, references)
	}
	return jsonSchema{}, nil
}

func decodePayload(s schema, payload []byte, which selector) ([]byte, error) {
	if len(payload) > maxBytes {
		return nil, errTooLarge
	}
	return s.decode(payload, which)
}

func decodeFramed(s schema, f frame, which selector) ([]byte, error) {
	which.framed, which.indexes = true, []int{0}
	if s.format() == Protobuf && (!f.inHeader || len(f.afterID) > 0) {
		indexes, rest, err := new(sr.ConfluentHeader).DecodeIndex(f.afterID, maxDepth)
		if err != nil {
			return nil, errors.New("the message indexes after the schema id are malformed")
		}
		if which.indexes = indexes; !f.inHeader {
			f.payload = rest
		}
	}
	return decodePayload(s, f.payload, which)
}

// decodeWithFile takes data with or without Confluent's frame, whose id it ignores.
func decodeWithFile(p part, data, idHeader []byte) Value {
	f, framed := parseFrame(data, idHeader)
	var text []byte
	var err error
	if !f.inHeader {
		text, err = decodePayload(p.file, data, selector{name: p.message})
	}
	if framed && (f.inHeader || err != nil) {
		text, err = decodeFramed(p.file, f, selector{name: p.message, idIgnored: true})
	}
	return result(p.file.format(), "schema file", data, text, err)
}

// loadFiles compiles the first file. Its imports and references are sought among the others, and never on the disk.
func loadFiles(paths []string) (schema, error) {
	if len(paths) > 1+maxReferences {
		return nil, errTooManyReferences
	}
	var sources []source
	var formats []Format
	size := 0
	for _, path := range paths {
		text, format, err := readFile(path)
		if err != nil {
			return nil, err
		}
		formats = append(formats, format)
		if size += len(text); size > maxSchemaBytes {
			return nil, errSchemaTooLarge
		}
		sources = append(sources, source{filepath.ToSlash(path), text})
	}
	return compile(formats[0], sources[0], sources[1:])
}

// readFile returns the schema that a file holds, also within a request to a registry.
func readFile(path string) (string, Format, error) {
	text, err := schemas.ReadFile(path)
	if err != nil {
		return "", "", err
	}
	inner, isWrapped, err := schemas.Unwrap(text)
	if err != nil {
		return "", "", fmt.Errorf("%s: %w", path, err)
	}
	if isWrapped {
		return inner.Schema, formatOf(inner.Type), nil
	}
	guessed, _ := schemas.GuessType(path, text)
	return text, formatOf(guessed), nil
}

func formatOf(t sr.SchemaType) Format {
	return [...]Format{sr.TypeAvro: Avro, sr.TypeProtobuf: Protobuf, sr.TypeJSON: JSONSchema}[t]
}
