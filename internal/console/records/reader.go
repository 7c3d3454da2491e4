package records

import (
	"context"
	"errors"
	"time"

	"weir/internal/admin"
	"weir/internal/admin/reader"
	"weir/internal/console/topics"
	"weir/internal/console/web"
)

// topicReader is a reader whose errors are worded for a page.
type topicReader struct{ *reader.Reader }

func (a *area) newReader(r *web.Request, t *topics.Topic, retryFor time.Duration) topicReader {
	return topicReader{&reader.Reader{
		Client: r.Client, Topic: t.Topic, Fetches: a.fetches, Committed: r.Value("committed") != "", RetryFor: retryFor,
	}}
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
