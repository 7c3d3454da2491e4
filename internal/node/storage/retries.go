package storage

import (
	"cmp"
	"errors"

	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// ErrStillSearching means that an append may be a retry, and that its original was not found yet. Nothing was written. The next
// attempt goes on from where this one has stopped.
var ErrStillSearching = errors.New("the log is still being searched for the original of a retried batch")

const (
	// retrySearchBytes is about how much one append reads in search of its original. A change of leader waits for it.
	retrySearchBytes = 64 << 20
	// firstRetrySpan is how many offsets the first step of a search goes back. The steps double.
	firstRetrySpan = 16
)

// findRetried takes the error of a refused append. If the batch may be a retry whose original the producer state has forgotten, it
// reads the log backwards. It returns the original, or else the refusal. The present leadership began at offset leaderStart.
func (ps *Producers) findRetried(refusal error, leaderStart int64) (*producer.Written, error) {
	search, ok := errors.AsType[*producer.ForgottenError](refusal)
	if !ok {
		return nil, refusal
	}
	if search.Overtaken {
		search.Below = min(search.Below, leaderStart)
	}
	for span, read := int64(firstRetrySpan), int64(0); read < retrySearchBytes; {
		step, err := ps.searchBack(search, span)
		switch {
		case err != nil, step.original != nil:
			return step.original, err
		case step.finished:
			return nil, refusal
		}
		if read += step.bytes; step.bytes < retrySearchBytes/8 {
			span = min(2*span, search.Below)
		}
	}
	return nil, ErrStillSearching
}

// searchStep is the result of reading one range of offsets.
type searchStep struct {
	original *producer.Written
	finished bool
	bytes    int64
}

// searchBack reads the last span offsets that the search has left.
func (ps *Producers) searchBack(search *producer.ForgottenError, span int64) (searchStep, error) {
	ps.mu.Lock()
	v, changes := ps.view.Load(), ps.health.Repairs()
	ps.mu.Unlock()
	if v.gone != nil {
		return searchStep{}, v.gone
	}
	lowest := max(search.From, v.segments[0].BaseOffset())
	from := max(search.Below-span, lowest)
	step := searchStep{finished: from == lowest}
	buf := ps.local.batches.Get()
	defer ps.local.batches.Put(buf)
	w, err := ps.local.walkRange(v, from, max(from, search.Below), func(e segment.Entry) error {
		step.bytes += int64(e.Len())
		if b, ok := e.Batch(); ok {
			original, reached, err := search.Compare(b, buf)
			step.original, step.finished = cmp.Or(step.original, original), step.finished || reached
			return err
		}
		return nil
	})
	ps.mu.Lock()
	defer ps.mu.Unlock()
	switch now := ps.view.Load(); {
	case ps.health.Repairs() != changes, err != nil && now.segments[now.floor(w.seg.BaseOffset())] != w.seg: // truncated, compacted or deleted
		return searchStep{}, ErrStillSearching
	case err != nil:
		return searchStep{}, w.place("find a retried batch", err)
	}
	search.Below = from
	ps.state.SaveSearch(search, step.finished)
	return step, nil
}

// duplicateOf returns the result of an append that repeats a stored batch.
func duplicateOf(original producer.Written, logStart int64) Appended {
	return Appended{
		Duplicate: true, FirstOffset: original.FirstOffset(), LastOffset: original.LastOffset,
		MaxTimestamp: original.TimestampMs, LogAppendTimeMs: original.TimestampMs, LogStart: logStart,
	}
}
