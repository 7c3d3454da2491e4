package decode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
)

// RegistryFlag names the schema registry. It is one of Flags.
var RegistryFlag = cli.Option{Name: "schema-registry", Arg: "url", Help: "the schema registry (default: schema.registry.url of the client properties, or else the cluster's own)"}

// Flags are the flags that FromFlags reads.
var Flags = slices.Concat([]cli.Option{RegistryFlag}, partFlags("key"), partFlags("value"))

func partFlags(name string) []cli.Option {
	return []cli.Option{
		{Name: name + "-format", Arg: "format", Suggestions: Formats(), Help: "how " + name + "s are encoded: " + strings.Join(Formats(), ", ")},
		{Name: name + "-schema", Arg: "files", Help: "the Avro, Protobuf or JSON schema of " + name + "s, then the files that it refers to, separated by commas"},
		{Name: name + "-message", Arg: "name", Help: "the Protobuf message of " + name + "s, if the schema file has several"},
	}
}

// FromFlags returns the decoder that Flags and the client properties describe. value returns "" for a flag that is not given.
func FromFlags(value func(name string) string, props client.Properties) (*Decoder, error) {
	d, err := New(value(RegistryFlag.Name), props)
	if err != nil {
		return nil, err
	}
	if d.key, err = parsePart("--key", value); err != nil {
		return nil, err
	}
	if d.value, err = parsePart("--value", value); err != nil {
		return nil, err
	}
	return d, nil
}

func parsePart(prefix string, value func(string) string) (p part, err error) {
	flag := func(suffix string) string { return value(prefix[2:] + suffix) }
	if p.format, err = ParseFormat(flag("-format")); err != nil {
		return p, fmt.Errorf("%s-format: %w", prefix, err)
	}
	if files := cli.Items(flag("-schema")); len(files) > 0 {
		if p.format != Auto {
			return p, fmt.Errorf("%[1]s-format and %[1]s-schema exclude each other", prefix)
		}
		if p.file, err = loadFiles(files); err != nil {
			return p, fmt.Errorf("%s-schema: %w", prefix, err)
		}
	}
	if p.message = flag("-message"); p.message == "" {
		return p, nil
	}
	s, ok := p.file.(*protoSchema)
	if !ok {
		return p, fmt.Errorf("%[1]s-message needs a Protobuf file as %[1]s-schema", prefix)
	}
	if _, err := s.message(selector{name: p.message}); err != nil {
		return p, fmt.Errorf("%s-message: %w", prefix, err)
	}
	return p, nil
}

// New returns a decoder that uses the registry at urls, or else the one in the client properties, if any. Both must come
// from the operator. Properties are shared with other programs, so an error in them fails only the records that need a schema.
func New(urls string, props client.Properties) (*Decoder, error) {
	c, err := schemas.Connect(urls, props, requestLimits())
	switch {
	case errors.Is(err, schemas.ErrNoRegistry):
		return &Decoder{}, nil
	case err != nil && urls != "":
		return nil, err
	}
	return &Decoder{registry: newRegistry(func(context.Context) (*sr.Client, error) { return c, err })}, nil
}

// WithCluster returns a decoder that uses the cluster's own registry if d has none. It looks for it once a record has a schema id.
func (d *Decoder) WithCluster(c *client.Client) *Decoder {
	if d.registry != nil {
		return d
	}
	discover := func(ctx context.Context) (*sr.Client, error) { return schemas.Discover(ctx, c, requestLimits()) }
	return &Decoder{registry: newRegistry(discover), discovered: true, key: d.key, value: d.value}
}
