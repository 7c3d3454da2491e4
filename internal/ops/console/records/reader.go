package records

import (
	"context"
	"errors"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// topicReader is a reader whose errors are worded for a page.
type topicReader struct{ *reader.Reader }

func (a *area) newReader(r *web.Request, t *topics.Topic, retryFor time.Duration) topicReader {
	return topicReader{&reader.Reader{
		Client: r.Client, Topic: t.Topic, Fetches: a.fetches, Committed: !showsUncommitted(r), RetryFor: retryFor,
	}}
}

// renderHeld names the open transactions that hide records, or returns nil.
func (rd topicReader) renderHeld(ctx context.Context, partitions []topics.Partition) g.Node {
	held := rd.FindHeld(ctx, partitions)
	if len(held) == 0 {
		return nil
	}
	return ui.Notice(ui.Info, "An open transaction holds back records in "+ui.Count(len(held), "partition"),
		h.P(ui.Textf("Those of partition %d from offset %d on appear when it ends. To see them now, select “%s”.",
			held[0].Partition, held[0].Offset, uncommittedLabel)))
}

func (rd topicReader) explain(err error) error {
	if errors.Is(err, admin.ErrNoTopic) {
		return web.NotFound("There is no topic %s.", rd.Topic.Name)
	}
	return web.Needs(err, "READ on topic %s", rd.Topic.Name)
}

func (rd topicReader) reload(ctx context.Context) error { return rd.explain(rd.Reload(ctx)) }

func (rd topicReader) read(ctx context.Context, spans []*reader.Span, visit reader.Visitor) error {
	return rd.explain(rd.Read(ctx, spans, visit))
}

func (rd topicReader) readAll(ctx context.Context, spans []*reader.Span, visit reader.Visitor) error {
	return rd.explain(rd.ReadAll(ctx, spans, visit))
}
