// Package logview shows remote segments to logs and followers, through the interfaces of package storage.
package logview

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/store"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/epoch"
)

// Source knows the remote segments of all partitions; *manager.Manager.
type Source interface {
	View(topicID uuid.UUID, partition int32) (view *tier.View, loaded bool)
	Wake(topicID uuid.UUID, partition int32)
	Confirm(topicID uuid.UUID, partition int32, h epoch.History, from, to int64) int64
}

// Remote implements storage.Remote.
type Remote struct {
	Source
	// State returns the leader epoch checkpoint and the producer snapshot of a segment.
	State func(ctx context.Context, s *tier.Segment) (epochs, producers []byte, err error)
	// Batches passes the batches of a segment to visit.
	Batches func(ctx context.Context, s *tier.Segment, visit func(batch.Entry) error) error
	// ConfirmLoss fails if a segment that was not found may still exist, as on a volume that is not mounted.
	ConfirmLoss func(ctx context.Context, s *tier.Segment) error
	// Delay replaces defaultDelay in a simulation.
	Delay time.Duration
}

// defaultDelay is far above the timeout of a write to the metadata topic.
const defaultDelay = time.Minute

// DeletionDelay implements storage.Remote.
func (r Remote) DeletionDelay() time.Duration { return cmp.Or(r.Delay, defaultDelay) }

// View implements storage.Remote.
func (r Remote) View(topicID uuid.UUID, partition int32) (storage.RemoteView, bool) {
	return r.load(topicID, partition)
}

func (r Remote) load(topicID uuid.UUID, partition int32) (view, bool) {
	v, loaded := r.Source.View(topicID, partition)
	if v == nil {
		v = tier.NewView()
	}
	return view{v}, loaded
}

// ReadState implements storage.Remote.
func (r Remote) ReadState(ctx context.Context, topicID uuid.UUID, partition int32, s storage.RemoteSegment) (epochs, producers []byte, err error) {
	found, err := r.find(topicID, partition, s)
	if err != nil {
		return nil, nil, err
	}
	epochs, producers, err = r.State(ctx, found)
	return epochs, producers, r.checkMissing(ctx, found, err)
}

// ReadBatches implements storage.Remote.
func (r Remote) ReadBatches(ctx context.Context, topicID uuid.UUID, partition int32, s storage.RemoteSegment, visit func(batch.Entry) error) error {
	found, err := r.find(topicID, partition, s)
	if err != nil {
		return err
	}
	return r.checkMissing(ctx, found, r.Batches(ctx, found, visit))
}

// checkMissing keeps the wrong store from causing storage.ErrNoCopy, after which a replica gives up its producer state.
func (r Remote) checkMissing(ctx context.Context, s *tier.Segment, err error) error {
	if errors.Is(err, store.ErrNotFound) {
		return cmp.Or(r.ConfirmLoss(ctx, s), err)
	}
	return err
}

func (r Remote) find(topicID uuid.UUID, partition int32, s storage.RemoteSegment) (*tier.Segment, error) {
	v, _ := r.load(topicID, partition)
	found := v.Lookup(s.Base, s.ID)
	if found == nil || found.State != tier.CopyFinished {
		return nil, errors.New("it has been deleted")
	}
	return found, nil
}

type view struct{ *tier.View }

// Ranges implements storage.RemoteView.
func (v view) Ranges(h epoch.History, from int64) iter.Seq2[int64, int64] {
	return func(yield func(base, end int64) bool) {
		for s := range v.Spans(h, from) {
			if !yield(s.StartOffset, s.Last+1) {
				return
			}
		}
	}
}

// Copies implements storage.RemoteView.
func (v view) Copies() (copies []storage.RemoteSegment) {
	for _, s := range v.Segments() {
		if s.State == tier.CopyFinished {
			copies = append(copies, storage.RemoteSegment{ID: s.ID, Base: s.StartOffset, End: s.EndOffset + 1, Epochs: s.Epochs})
		}
	}
	return copies
}
