package records

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	g "maragu.dev/gomponents"

	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// maxDecodedHeaders bounds what a filter and an export see of a record, whose headers may take as little as two bytes each.
const maxDecodedHeaders = 10_000

// view is how one request decodes the records of a topic. The viewer chooses formats, but never where schemas come from.
type view struct {
	topic   string
	decoder *decode.Decoder
	params  []string // the choices, as pairs for links
}

func (a *area) newView(r *web.Request, t *topics.Topic) (view, error) {
	key, keyErr := decode.ParseFormat(r.Value("key-as"))
	value, valueErr := decode.ParseFormat(r.Value("value-as"))
	if err := cmp.Or(keyErr, valueErr); err != nil {
		return view{}, web.Invalid("Choose another format: %v.", err)
	}
	decoder, err := a.decoder(r)
	if err != nil {
		return view{}, err
	}
	params := []string{
		"topic", t.Name, topicIDParam, formatTopicID(t), "key-as", r.Value("key-as"), "value-as", r.Value("value-as"),
	}
	return view{topic: r.Value("topic"), decoder: decoder.WithFormats(key, value), params: params}, nil
}

func formatFields(r *web.Request) g.Node {
	options := []ui.Option{{Label: "Automatic"}}
	for _, name := range decode.Formats()[1:] {
		options = append(options, ui.Option{Value: name, Label: name})
	}
	return g.Group{
		ui.Select(ui.Field{Label: "Keys as", Name: "key-as", Value: r.Value("key-as")}, options...),
		ui.Select(ui.Field{Label: "Values as", Name: "value-as", Value: r.Value("value-as")}, options...),
	}
}

// link returns an address of the topic that keeps the viewer's choices.
func (v view) link(path string, pairs ...string) string {
	return ui.URL(path, append(pairs, v.params...)...)
}

func (v view) recordLink(path string, partition int32, offset int64) string {
	return v.link(path, "partition", ui.ID(partition), "offset", ui.ID(offset))
}

// decode returns a record that is valid only as long as r is.
func (v view) decode(ctx context.Context, r *reader.Record) *decode.Record {
	raw := &kgo.Record{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: time.UnixMilli(r.Timestamp), Key: r.Key, Value: r.Value,
	}
	if r.Kind.IsControl() {
		return &decode.Record{Raw: raw, Key: decode.Plain(r.Key), Value: decode.Plain(r.Value)}
	}
	for header := range r.Headers.All {
		if raw.Headers = append(raw.Headers, kgo.RecordHeader{Key: string(header.Key), Value: header.Value}); len(raw.Headers) == maxDecodedHeaders {
			break
		}
	}
	return v.decoder.Decode(ctx, raw)
}

func (v view) row(ctx context.Context, r *reader.Record) row { return newRow(r, v.decode(ctx, r)) }
