package produce

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/admin/client"
	"weir/internal/admin/decode"
	"weir/internal/admin/schemas"
)

// encoders convert JSON by a schema. A nil one leaves the bytes as they are.
type encoders struct{ key, value *schemas.Encoder }

func newEncoders(ctx context.Context, c *client.Client, o Options) (e encoders, _ error) {
	if o.KeySchema.Subject == "" && o.ValueSchema.Subject == "" {
		return e, nil
	}
	registry, err := schemas.Open(ctx, c, o.Registry)
	if err == nil && o.KeySchema.Subject != "" {
		e.key, err = schemas.NewEncoder(ctx, registry, o.KeySchema)
	}
	if err == nil && o.ValueSchema.Subject != "" {
		e.value, err = schemas.NewEncoder(ctx, registry, o.ValueSchema)
	}
	return e, err
}

func (e encoders) encode(r *kgo.Record) error {
	return cmp.Or(encodePart(e.key, r, "key", &r.Key), encodePart(e.value, r, "value", &r.Value))
}

func encodePart(e *schemas.Encoder, r *kgo.Record, name string, data *[]byte) (err error) {
	if e == nil || *data == nil {
		return nil
	}
	if *data, err = e.Encode(*data); err != nil {
		return fmt.Errorf("the %s: %w", name, err)
	}
	// Consumers would prefer the id in a copied header to the new one.
	r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == "__"+name+"_schema_id" })
	return nil
}

// shownJSON replaces exactBytes for a key or value that is encoded again.
func shownJSON(name string, shown json.RawMessage, exact []byte, format string) ([]byte, error) {
	switch {
	case exact == nil && (shown == nil || string(shown) == "null"):
		return nil, nil
	case shown == nil, format == string(decode.Binary), format == "" && !utf8.Valid(exact):
		return nil, fmt.Errorf("%q was not decoded, so it cannot be encoded by a schema", name)
	}
	return shown, nil
}
