package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// This file rebuilds from remote storage what a log has lost, when no other replica can supply it.

// ErrNoCopy means that remote storage lacks what was asked for, or holds it damaged. A retry does not help.
var ErrNoCopy = errors.New("no usable remote copy")

// ErrRemoteUnknown means that the list of remote segments has not been read yet.
var ErrRemoteUnknown = errors.New("the metadata of remote segments is not loaded yet")

// correctEpochs gives the prefix the epochs of the remote segments, if that makes it readable from its first contradiction on.
// A discarded history that merely lies in a gap does not reach the local start.
func correctEpochs(h epoch.History, remote RemoteView, v *view) epoch.History {
	local := v.localStart()
	found := contradictions(remote, h, v.logStart, local)
	if len(found) == 0 {
		return h
	}
	own := h.From(local)
	if v.logEnd == local { // no batch confirms the epoch that reaches across the local start
		own = h[len(h.Below(local)):]
	}
	if rebuilt := restoreEpochs(own, remote, local).From(v.logStart - 1); remote.Covered(rebuilt, found[0].Offset) >= local {
		return rebuilt
	}
	return h
}

func (rp *RemotePrefix) remoteView() (RemoteView, error) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if remote := rp.remoteViewLocked(); remote != nil {
		return remote, nil
	}
	return nil, ErrRemoteUnknown
}

// NewestCopy returns the last remote segment that the leaders from firstEpoch up to, but without, endEpoch have written.
// It returns the zero value if there is none.
func (rp *RemotePrefix) NewestCopy(firstEpoch, endEpoch int32) (RemoteSegment, error) {
	remote, err := rp.remoteView()
	if err != nil {
		return RemoteSegment{}, err
	}
	var newest RemoteSegment
	for _, s := range remote.Copies() {
		if e := s.LastEpoch(); firstEpoch <= e && e < endEpoch && cmp.Or(cmp.Compare(e, newest.LastEpoch()), cmp.Compare(s.End, newest.End)) > 0 {
			newest = s
		}
	}
	return newest, nil
}

// DownloadState returns the prefix with which an empty log continues after a remote segment.
func (rp *RemotePrefix) DownloadState(ctx context.Context, s RemoteSegment) (PrefixState, error) {
	remote, err := rp.remoteView()
	if err != nil {
		return PrefixState{}, err
	}
	p, err := rp.readState(ctx, s)
	for _, other := range remote.Copies() { // a lost copy may have been uploaded again
		if errors.Is(err, ErrNoCopy) && other.ID != s.ID && other.End == s.End && other.LastEpoch() == s.LastEpoch() {
			p, err = rp.readState(ctx, other)
		}
	}
	if errors.Is(err, ErrNoCopy) { // one lost segment must not hide the others
		rp.logger.Error("continuing without the producer state of the remote records", "partition", rp.name, "err", err)
		p = PrefixState{End: s.End, Epochs: restoreEpochs(s.Epochs, remote, s.Base), Producers: producer.Encode(nil)}
	} else if err != nil {
		return PrefixState{}, err
	}
	p.LogStart = max(rp.view.Load().logStart, p.Epochs[0].StartOffset)
	for base := range remote.Ranges(p.Epochs, p.LogStart) {
		p.LogStart = max(p.LogStart, base)
		break
	}
	return p, nil
}

func (rp *RemotePrefix) readState(ctx context.Context, s RemoteSegment) (PrefixState, error) {
	epochs, producers, err := rp.remote.ReadState(ctx, rp.identity.topicID, rp.partition, s)
	if err != nil {
		return PrefixState{}, err
	}
	p, err := NewPrefixState(0, s, epochs, producers)
	if err != nil {
		return PrefixState{}, fmt.Errorf("%w: segment %d: %w", ErrNoCopy, s.Base, err)
	}
	return p, nil
}

// DownloadProducers returns the producer snapshot at the first local segment, for Log.RestoreProducers.
func (rp *RemotePrefix) DownloadProducers(ctx context.Context) (PrefixState, error) {
	t, first := rp.Tiers(), rp.view.Load().segments[0].BaseOffset()
	remote, err := rp.remoteView()
	if err != nil {
		return PrefixState{}, err
	}
	search := producerSearch{rp: rp, tiers: t, untried: slices.Clone(remote.Copies())}
	raw, err := search.downloadAt(ctx, first)
	if err != nil && rp.view.Load().logStart != t.LogStart {
		err = ErrChanged // the segment may have expired
	}
	return PrefixState{End: first, Producers: raw}, err
}

// producerSearch finds a producer snapshot in remote storage. It tries each copy at most once.
type producerSearch struct {
	rp      *RemotePrefix
	tiers   Tiers
	untried []RemoteSegment
}

func (ps *producerSearch) downloadAt(ctx context.Context, offset int64) (raw []byte, err error) {
	if offset <= ps.tiers.LogStart {
		return producer.Encode(nil), nil
	}
	want, _ := ps.tiers.Epochs.At(offset - 1)
	for err = fmt.Errorf("%w of offset %d", ErrNoCopy, offset-1); errors.Is(err, ErrNoCopy); {
		best := -1
		for i, s := range ps.untried {
			if e, known := s.Epochs.At(offset - 1); s.Base < offset && offset <= s.End && known && e == want && (best < 0 || s.End < ps.untried[best].End) {
				best = i
			}
		}
		if best < 0 {
			break
		}
		s := ps.untried[best]
		ps.untried = slices.Delete(ps.untried, best, best+1)
		raw, err = ps.downloadFrom(ctx, s, offset)
	}
	return raw, err
}

// downloadFrom replays a segment that does not end at the offset, as after a move between directories.
func (ps *producerSearch) downloadFrom(ctx context.Context, s RemoteSegment, offset int64) ([]byte, error) {
	rp := ps.rp
	if s.End == offset {
		p, err := rp.readState(ctx, s)
		return p.Producers, err
	}
	raw, err := ps.downloadAt(ctx, s.Base)
	if err != nil {
		return nil, err
	}
	producers, err := producer.Decode(raw)
	if err != nil {
		return nil, err
	}
	state := producer.New(producer.Config{})
	defer state.Close()
	state.Load(producers, 0)
	err = rp.remote.ReadBatches(ctx, rp.identity.topicID, rp.partition, s, func(e batch.Entry) error {
		if e.LastOffset() >= offset {
			return errStop
		}
		return replayInto(state, e)
	})
	if err != nil && !errors.Is(err, errStop) {
		return nil, err
	}
	return producer.Encode(state.Sorted()), nil
}

// RestoreProducers replaces the lost snapshot at the first segment. It returns ErrChanged if that segment no longer starts at p.End.
func (l *Log) RestoreProducers(p PrefixState) error {
	ps, before := &l.producers, l.view.Load()
	if before.segments[0].BaseOffset() != p.End {
		return ErrChanged
	}
	if err := ps.storeSnapshot(p.End, p.Producers, before); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.draft
	if v.gone != nil || v.segments[0] != before.segments[0] {
		return cmp.Or(v.gone, ErrChanged)
	}
	if ps.baseLost.Store(false); !ps.lacksBase {
		return nil
	}
	ps.lacksBase = false
	if err := ps.restoreLocked(v.segments, v.logStart, -1, v.logEnd); err != nil {
		return l.failLocked("load producers", err)
	}
	for _, s := range v.segments {
		if holdsBytes(s) {
			l.health.Suspect(&CorruptError{
				Dir: l.Dir(), File: segment.Name(s.BaseOffset(), segment.ExtTxnIndex, ""), Offset: s.BaseOffset(),
				Err: errors.New("it may have been written without the producer state of the remote records"),
			})
		}
	}
	l.publishLocked()
	return nil
}
