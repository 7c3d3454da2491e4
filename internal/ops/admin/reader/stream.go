package reader

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const (
	pollInterval   = 100 * time.Millisecond
	reloadInterval = 2 * time.Second // finds new partitions
	failureBackoff = 500 * time.Millisecond
	noticeDelay    = 2 * time.Second
)

// NoOffset lets a partition begin at the Range's From.
const NoOffset = -1

// Range says what a Stream reads.
type Range struct {
	From      Position   // without Offsets; Offset is math.MaxInt64 for the end
	Until     *time.Time // stop before the first record of this time or later
	Follow    bool       // do not stop where a partition ended when it was located
	Grow      bool       // while following, add the partitions that a topic gains
	Committed bool
	Timeout   time.Duration // how long a partition may fail before it is given up; a follower never gives up
	// Notify reports what a reader should know: a wait, or records that it will not get.
	Notify func(format string, args ...any)
}

// Stream reads partitions of several topics forward. A partition that fails is retried, and does not hold up the others.
type Stream struct {
	Range
	lookup   *Reader // for the offsets of all topics
	sources  []*source
	reloaded time.Time
}

type source struct {
	Reader
	parts []*part
	known int // how many partitions the topic had when it was last described
}

type part struct {
	Span
	name    client.Partition
	start   int64
	located bool // Next and End are valid

	failing   time.Time // since when; zero while it works
	retryAt   time.Time
	notified  bool
	abandoned error

	heldAt  int64 // see reportHeld
	heldFor int
}

func (p *part) pending() bool { return p.abandoned == nil && (!p.located || p.Next < p.End) }

func (p *part) due() bool { return p.abandoned == nil && !time.Now().Before(p.retryAt) }

// NewStream returns a stream of no partitions.
func NewStream(c *client.Client, topics []admin.Topic, r Range) *Stream {
	s := &Stream{Range: r, lookup: &Reader{Client: c, Committed: r.Committed}, reloaded: time.Now()}
	for _, t := range topics {
		s.sources = append(s.sources, &source{Reader: Reader{Client: c, Topic: t, Committed: r.Committed}, known: len(t.Partitions)})
	}
	return s
}

// Stream returns a stream of all records that the reader's topic has now.
func (rd *Reader) Stream() *Stream {
	ignore := func(string, ...any) {}
	whole := Range{Committed: rd.Committed, Timeout: rd.RetryFor, Notify: ignore}
	s := NewStream(rd.Client, []admin.Topic{rd.Topic}, whole)
	s.sources[0].Fetches = rd.Fetches
	for _, p := range rd.Topic.Partitions {
		s.Add(p.Name(), NoOffset)
	}
	return s
}

// Add adds a partition of one of the stream's topics, from an offset or NoOffset.
func (s *Stream) Add(p client.Partition, offset int64) {
	for _, src := range s.sources {
		if src.Topic.Name == p.Topic {
			span := Span{Partition: p.Partition, Bulk: true, rd: &src.Reader}
			src.parts = append(src.parts, &part{Span: span, name: p, start: offset})
		}
	}
}

// AddSpan adds a partition whose first offset and end are already known.
func (s *Stream) AddSpan(p client.Partition, next, end int64) {
	for _, src := range s.sources {
		if src.Topic.Name == p.Topic {
			span := Span{Partition: p.Partition, Next: next, End: end, Bulk: true, rd: &src.Reader}
			src.parts = append(src.parts, &part{Span: span, name: p, located: true})
		}
	}
}

// Remove removes a partition, if the stream has it.
func (s *Stream) Remove(name client.Partition) {
	for _, src := range s.sources {
		src.parts = slices.DeleteFunc(src.parts, func(p *part) bool { return p.name == name })
	}
}

// Len returns the number of partitions.
func (s *Stream) Len() int { return len(s.filter(func(*part) bool { return true })) }

// Positions returns the next offset of each partition that has been located.
func (s *Stream) Positions() map[client.Partition]int64 {
	positions := map[client.Partition]int64{}
	for _, p := range s.filter(func(p *part) bool { return p.located }) {
		positions[p.name] = p.Next
	}
	return positions
}

// Err names the partitions that were given up.
func (s *Stream) Err() error {
	var failures []error
	for _, p := range s.filter(func(p *part) bool { return p.abandoned != nil }) {
		failures = append(failures, fmt.Errorf("%s was not read to its end: %w", p.name, p.abandoned))
	}
	return errors.Join(failures...)
}

func (s *Stream) filter(wanted func(*part) bool) (parts []*part) {
	for _, src := range s.sources {
		for _, p := range src.parts {
			if wanted(p) {
				parts = append(parts, p)
			}
		}
	}
	return parts
}

func describe(parts []*part) []admin.Partition {
	partitions := make([]admin.Partition, len(parts))
	for i, p := range parts {
		partitions[i] = p.metadata()
	}
	return partitions
}

// Step makes one round of fetches, or waits a moment, and reports whether there is more to do. visit gets no control records;
// it returns false to leave a record for a later step.
func (s *Stream) Step(ctx context.Context, visit func(*Record) bool) (more bool, err error) {
	if err := s.refresh(ctx); err != nil {
		return false, err
	}
	s.locate(ctx)
	parts := s.filter(func(p *part) bool { return p.located && p.pending() && p.due() })
	if err := s.read(ctx, parts, visit); err != nil {
		return false, err
	}
	if !s.Follow && len(s.filter((*part).pending)) == 0 {
		return false, ctx.Err()
	}
	if len(parts) > 0 || s.Follow && s.extend(ctx) {
		return true, ctx.Err()
	}
	clock.Sleep(ctx, clock.System{}, pollInterval)
	return true, ctx.Err()
}

func (s *Stream) read(ctx context.Context, parts []*part, visit func(*Record) bool) error {
	spans := make([]*Span, len(parts))
	for i, p := range parts {
		spans[i] = &p.Span
	}
	err := read(ctx, spans, func(_ *Span, r *Record) bool { return r.Kind.IsControl() || visit(r) })
	if err := fatal(ctx, err); err != nil {
		return err
	}
	for _, p := range parts {
		if p.Deleted > 0 {
			s.Notify("%s: %d offsets were deleted before they could be read", p.name, p.Deleted)
		}
		s.record(p, p.Err)
		p.Err, p.Deleted = nil, 0
	}
	return nil
}

// fatal returns nil for an error that a retry may overcome. The partitions that it concerns fail on their own.
func fatal(ctx context.Context, err error) error {
	about, isAboutTopic := errors.AsType[topicError](err)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, admin.ErrNoTopic), errors.Is(err, admin.ErrRecreated):
		return fmt.Errorf("topic %s was deleted while it was being read", about.topic)
	case client.IsUnauthorized(err) && isAboutTopic:
		return fmt.Errorf("reading topic %s needs READ on it: %w", about.topic, err)
	case client.IsUnauthorized(err), client.IsRejection(err):
		return err
	}
	return nil
}

// record notes the outcome of a request for a partition.
func (s *Stream) record(p *part, err error) {
	if err == nil {
		p.failing, p.notified = time.Time{}, false
		return
	}
	if p.failing.IsZero() {
		p.failing = time.Now()
	}
	failed := time.Since(p.failing)
	p.retryAt = time.Now().Add(min(failed, failureBackoff))
	switch {
	case !s.Follow && failed >= s.Timeout:
		p.abandoned = err
	case failed >= noticeDelay && !p.notified:
		p.notified = true
		s.Notify("waiting for %s (%v); weir doctor shows why", p.name, err)
	}
}

// refresh finds new leaders and partitions. It must not depend on a pause, which a busy topic never has.
func (s *Stream) refresh(ctx context.Context) error {
	failing := s.filter(func(p *part) bool { return !p.failing.IsZero() && p.due() })
	if age := time.Since(s.reloaded); age < pollInterval || len(failing) == 0 && age < reloadInterval {
		return ctx.Err()
	}
	var readers []*Reader
	for _, src := range s.sources {
		readers = append(readers, &src.Reader)
	}
	if err := fatal(ctx, reload(ctx, readers)); err != nil {
		return err
	}
	for _, src := range s.sources {
		for ; s.Follow && s.Grow && src.known < len(src.Topic.Partitions); src.known++ {
			s.Add(src.Topic.Partitions[src.known].Name(), 0)
		}
	}
	if s.Follow && len(failing) == 0 {
		s.reportHeld(ctx)
	}
	s.reloaded = time.Now()
	return nil
}

// locate finds the start and the end of the partitions that lack them.
func (s *Stream) locate(ctx context.Context) {
	parts := s.filter(func(p *part) bool { return !p.located && p.due() && p.start != NoOffset })
	from := s.From
	for _, p := range parts {
		from.Offsets = append(from.Offsets, p.start)
	}
	parts = append(parts, s.filter(func(p *part) bool { return !p.located && p.due() && p.start == NoOffset })...)
	if len(parts) == 0 {
		return
	}
	partitions := describe(parts)
	extents := s.lookup.Locate(ctx, partitions, from)
	var limits []Extent
	if s.Until != nil {
		limits = s.lookup.Locate(ctx, partitions, Position{Time: s.Until})
	}
	var written offsets
	if s.Committed {
		written = s.lookup.uncommittedEnds(ctx, partitions)
	}
	if s.Committed && s.Follow && from.Time != nil {
		s.lookup.passOpenTransactions(ctx, partitions, from, extents)
	}
	for i, p := range parts {
		e, end := extents[i], extents[i].High
		if s.Until != nil && e.Err == nil {
			end, e.Err = min(end, limits[i].At), limits[i].Err
		}
		if e.Err == nil {
			e.Err = written[p.name].Err
		}
		if s.record(p, e.Err); e.Err == nil {
			s.place(p, e, end, max(e.High, written[p.name].At))
		}
	}
}

// place sets the range of a partition whose high watermark is written.
func (s *Stream) place(p *part, e Extent, end, written int64) {
	p.Next, p.End, p.located = e.At, end, true
	wanted := p.start
	if wanted == NoOffset && s.From.Time == nil {
		wanted = s.From.Offset
	}
	switch {
	case wanted < 0, wanted == 0 && p.start == NoOffset, wanted == math.MaxInt64:
	case wanted < e.Low:
		s.Notify("%s begins at offset %d: the records from offset %d up to there have been deleted", p.name, e.Low, wanted)
	case wanted > written:
		p.Next = written
		s.Notify("%s ends at offset %d, before offset %d", p.name, written, wanted)
	default:
		p.Next = wanted // it may be beyond the last stable offset
	}
	if written > e.High && end == e.High && !s.Follow {
		s.notifyOfTransaction(p, e.High)
	}
}

// extend moves the ends to where the partitions end now, and reports whether there is anything to read.
func (s *Stream) extend(ctx context.Context) (grown bool) {
	parts := s.filter(func(p *part) bool { return p.located && p.due() })
	ends := s.lookup.offsets(ctx, describe(parts), admin.HighWatermark)
	for _, p := range parts {
		end := ends[p.name]
		if end.Err != nil || !p.pending() { // a successful lookup does not mean that failing fetches work again
			s.record(p, end.Err)
		}
		if end.Err != nil {
			continue
		}
		if p.End, p.unstable = end.At, false; p.End < p.Next {
			s.rewind(ctx, p)
		}
		grown = grown || p.pending()
	}
	return grown
}

// rewind follows a partition back to its end after an unclean election has truncated it.
func (s *Stream) rewind(ctx context.Context, p *part) {
	if end := s.lookup.uncommittedEnds(ctx, describe([]*part{p}))[p.name]; end.Err == nil && end.At < p.Next {
		s.Notify("%s was truncated from offset %d to %d; reading continues there", p.name, p.Next, end.At)
		p.Next = end.At
	}
}
