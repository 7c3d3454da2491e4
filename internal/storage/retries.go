package storage

import (
	"errors"

	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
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

// findRetried takes the error of a refused append. If the batch may be a retry whose original the producer state has
// forgotten, it reads the log backwards and returns nil once the append is worth another try. A producer's part of the log
// is read once.
func (ps *Producers) findRetried(b []byte, refusal error) error {
	forgotten, ok := errors.AsType[*producer.ForgottenError](refusal)
	if !ok {
		return refusal
	}
	for span, read := int64(firstRetrySpan), int64(0); read < retrySearchBytes; {
		n, err := ps.recall(forgotten, span)
		if err != nil {
			return err
		}
		if read += n; n < retrySearchBytes/8 {
			span = min(2*span, forgotten.Below)
		}
		ps.mu.Lock()
		_, _, err = ps.state.Check(b, producer.Writer{Origin: producer.OriginClient})
		ps.mu.Unlock()
		if forgotten, ok = errors.AsType[*producer.ForgottenError](err); !ok {
			return nil
		}
	}
	return ErrStillSearching
}

// recall gives the producer state the batches in the last span offsets that it has not read, and returns the bytes read.
func (ps *Producers) recall(forgotten *producer.ForgottenError, span int64) (read int64, err error) {
	ps.mu.Lock()
	v, changes := ps.view.Load(), ps.health.Repairs()
	ps.mu.Unlock()
	if v.gone != nil {
		return 0, v.gone
	}
	from, found := forgotten.Below-span, forgotten.NewRecollection()
	if from <= v.segments[0].BaseOffset() {
		from = 0
	}
	w, err := ps.local.walkRange(v, from, forgotten.Below, func(e segment.Entry) error {
		read += int64(e.Len())
		found.Add(e.Entry)
		return nil
	})
	ps.mu.Lock()
	defer ps.mu.Unlock()
	switch now := ps.view.Load(); {
	case ps.health.Repairs() != changes, err != nil && now.segments[now.floor(w.seg.BaseOffset())] != w.seg: // truncated, compacted or deleted
		return 0, ErrStillSearching
	case err != nil:
		return 0, w.place("find a retried batch", err)
	}
	ps.state.Recall(found, from)
	return read, nil
}
