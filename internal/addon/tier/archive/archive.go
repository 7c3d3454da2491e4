// Package archive copies segments into a store, reads, lists and deletes them, in one of the layouts of package layout.
// It starts no goroutine and sets no deadline.
//
// One object marks a segment as complete: the manifest, or in the local layout the producer snapshot. It is written last
// and deleted first.
package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store"
)

// The layouts: that of Aiven's plug-in, and that of Kafka's LocalTieredStorage.
const (
	Aiven = layout.Aiven
	Local = layout.Local
)

// ErrCorrupt marks stored bytes that do not follow the format or contradict the metadata.
var ErrCorrupt = layout.ErrCorrupt

// IsUnreadable reports whether an error is due to a segment's objects or their key, so that a retry cannot help.
func IsUnreadable(err error) bool {
	return errors.Is(err, ErrCorrupt) || errors.Is(err, store.ErrNotFound) || errors.Is(err, layout.ErrNoKey)
}

// DefaultChunkBytes is the chunk size that the plug-in recommends.
const DefaultChunkBytes = 4 << 20

// Options say how segments are written. Reads follow each segment's manifest instead.
type Options struct {
	Layout layout.Kind
	// Prefix precedes every key as it is, so it usually ends with a slash.
	Prefix string

	// The rest applies to Aiven's layout only.
	ChunkBytes int64 // 0: DefaultChunkBytes
	Compress   bool
	// SkipCompressed leaves a segment uncompressed if its first batch is compressed.
	SkipCompressed bool
	Keys           *layout.Keyring // nil: no encryption
	// What goes into a segment's custom metadata.
	RecordBytes, RecordPrefix, RecordKey bool
}

// Archive is safe for concurrent use.
type Archive struct {
	store store.Store
	o     Options
	zstd  layout.Zstd
}

// New returns the archive in a store.
func New(s store.Store, o Options) *Archive {
	if o.ChunkBytes == 0 {
		o.ChunkBytes = DefaultChunkBytes
	}
	return &Archive{store: s, o: o}
}

// IndexKind names one of the files that accompany a segment's log.
type IndexKind uint8

// The indexes, in the order of layout.Indexes.
const (
	OffsetIndex IndexKind = iota
	TimeIndex
	ProducerSnapshot
	LeaderEpochs
	TxnIndex
)

// Indexes holds the content of each kind. An empty TxnIndex is not stored.
type Indexes [TxnIndex + 1][]byte

const (
	logSuffix      = ".log"
	indexesSuffix  = ".indexes"
	manifestSuffix = ".rsm-manifest"
)

// suffix names the index's file in the local layout.
func (k IndexKind) suffix() string {
	return [...]string{".index", ".timeindex", ".snapshot", ".leader_epoch_checkpoint", ".txnindex"}[k]
}

// suffixes lists a segment's objects in the order of deletion.
func (a *Archive) suffixes() []string {
	if a.o.Layout == Local {
		return []string{ProducerSnapshot.suffix(), logSuffix, OffsetIndex.suffix(), TimeIndex.suffix(), LeaderEpochs.suffix(), TxnIndex.suffix()}
	}
	return []string{manifestSuffix, logSuffix, indexesSuffix}
}

// locate returns the key of a stored segment's objects, without suffix.
func (a *Archive) locate(s *tier.Segment) (string, error) {
	stem, err := a.o.Layout.Stem(s)
	if err != nil || a.o.Layout == Local {
		return a.o.Prefix + stem, err
	}
	custom, err := layout.ParseCustom(s.Custom)
	if err != nil {
		return "", err
	}
	prefix := a.o.Prefix
	if custom.Prefix != nil {
		prefix = *custom.Prefix
	}
	if custom.Stem != nil {
		if stem = *custom.Stem; !strings.HasSuffix(stem, s.ID.String()) {
			return "", fmt.Errorf("%w: the custom metadata of segment %s names another segment", ErrCorrupt, s.ID)
		}
	}
	return prefix + stem, nil
}

// Probe checks that the store exists and accepts the credentials.
func (a *Archive) Probe(ctx context.Context) error { return a.store.Probe(ctx) }

// Has reports whether the store holds all objects that a segment must have, if only in an archive such as Glacier.
func (a *Archive) Has(ctx context.Context, s *tier.Segment) (bool, error) {
	return a.hasObjects(ctx, s, slices.DeleteFunc(a.suffixes(), func(suffix string) bool { return suffix == TxnIndex.suffix() }))
}

// IsComplete reports whether the store holds the object that is written last and deleted first.
func (a *Archive) IsComplete(ctx context.Context, s *tier.Segment) (bool, error) {
	return a.hasObjects(ctx, s, a.suffixes()[:1])
}

func (a *Archive) hasObjects(ctx context.Context, s *tier.Segment, suffixes []string) (bool, error) {
	stem, err := a.locate(s)
	if err != nil {
		return false, err
	}
	for _, suffix := range suffixes {
		if found, err := a.exists(ctx, stem+suffix); !found {
			return false, err
		}
	}
	return true, nil
}

// exists reads a byte, because the response to a HEAD does not tell a missing object from a missing bucket.
func (a *Archive) exists(ctx context.Context, key string) (bool, error) {
	_, err := a.store.Get(ctx, key, 0, 1, nil)
	switch {
	case err == nil, errors.Is(err, store.ErrArchived):
		return true, nil
	case errors.Is(err, store.ErrNotFound):
		return false, nil
	}
	return false, err
}

// Delete removes what exists of a segment.
func (a *Archive) Delete(ctx context.Context, s *tier.Segment) error {
	stem, err := a.locate(s)
	if err != nil {
		return err
	}
	for _, suffix := range a.suffixes() {
		if err := a.store.Delete(ctx, stem+suffix); err != nil {
			return err
		}
	}
	return nil
}

// Listed is what the names and sizes of a segment's objects say.
type Listed struct {
	// Segment has only Partition, ID and StartOffset.
	Segment *tier.Segment
	// Complete is false while the segment is being copied or deleted, and after either was interrupted.
	Complete bool
	// Missing is the suffix of an object that a complete segment has lost, or empty.
	Missing string
	// Bytes counts all objects, and LogBytes the stored log.
	Bytes, LogBytes int64
	Modified        time.Time
}

// List visits every segment that has an object, partition by partition, by rising offset. It skips other objects.
func (a *Archive) List(ctx context.Context, visit func(Listed) error) error {
	suffixes := a.suffixes()
	type entry struct {
		Listed
		found uint8 // a bit for each suffix
	}
	byStem := map[string]*entry{}
	err := a.store.List(ctx, a.o.Prefix, func(o store.Object) error {
		s, suffix := a.o.Layout.ParseKey(strings.TrimPrefix(o.Key, a.o.Prefix))
		if s == nil || !slices.Contains(suffixes, suffix) {
			return nil
		}
		stem := strings.TrimSuffix(o.Key, suffix)
		if byStem[stem] == nil {
			byStem[stem] = &entry{Listed: Listed{Segment: s}}
		}
		e := byStem[stem]
		e.found |= 1 << slices.Index(suffixes, suffix)
		if e.Bytes += o.Size; suffix == logSuffix {
			e.LogBytes = o.Size
		}
		if o.Modified.After(e.Modified) {
			e.Modified = o.Modified
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, stem := range slices.Sorted(maps.Keys(byStem)) {
		e := byStem[stem]
		e.Complete = e.found&1 != 0
		for i, suffix := range suffixes {
			if e.Complete && e.found&(1<<i) == 0 && suffix != TxnIndex.suffix() {
				e.Missing = suffix
			}
		}
		if err := visit(e.Listed); err != nil {
			return err
		}
	}
	return nil
}
