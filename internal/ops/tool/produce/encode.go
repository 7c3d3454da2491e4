package produce

import (
	"context"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/schemas"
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

// reconcile keeps what a line's shown members do not say exactly, but its Base64 members do: the digits that jq has
// rounded, and the branches of unions. It returns the encoders that the line still needs.
func (in *jsonRecord) reconcile(
	ctx context.Context, d *decode.Decoder, headers []kgo.RecordHeader, e encoders,
) (_ encoders, err error) {
	original := &kgo.Record{Headers: headers}
	if e.key != nil && in.Key != nil {
		original.Key = in.KeyBase64
	}
	if e.value != nil && in.Value != nil {
		original.Value = in.ValueBase64
	}
	if original.Key == nil && original.Value == nil {
		return e, nil
	}
	decoded := d.WithBranches().Decode(ctx, original)
	if e.key, err = reconcilePart("key", &in.Key, original.Key, decoded.Key, e.key); err != nil {
		return e, err
	}
	e.value, err = reconcilePart("value", &in.Value, original.Value, decoded.Value, e.value)
	return e, err
}

func reconcilePart(
	name string, shown *json.RawMessage, exact []byte, decoded decode.Value, e *schemas.Encoder,
) (_ *schemas.Encoder, err error) {
	switch {
	case exact == nil:
		return e, nil
	case e.CanKeep(exact) && decoded.IsShownBy(*shown):
		return nil, nil
	}
	if *shown, err = decoded.RestoreNumbers(*shown); err != nil {
		return nil, fmt.Errorf("in %q, %w; remove %q to write it as it stands", name, err, name+"Base64")
	}
	return e.WithBranches(decoded.Branches), nil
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
