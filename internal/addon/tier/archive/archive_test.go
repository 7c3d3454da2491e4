package archive

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"io"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/epoch"
)

var keyring = sync.OnceValue(func() *layout.Keyring {
	key, _ := rsa.GenerateKey(rand.Reader, 2048)
	return &layout.Keyring{Active: "k:1", Pairs: map[string]*rsa.PrivateKey{"k:1": key}, Random: rand.Reader}
})

func eachLayout(t *testing.T, run func(t *testing.T, a *Archive)) {
	for name, o := range map[string]Options{
		"plain": {}, "compressed": {Compress: true, SkipCompressed: true}, "encrypted": {Keys: keyring()},
		"both": {Compress: true, Keys: keyring()}, "local": {Layout: Local},
	} {
		o.Prefix, o.ChunkBytes = "p/", 100
		t.Run(name, func(t *testing.T) { run(t, New(store.NewDirectory(memfs.New(), "/"), o)) })
	}
}

func sample(size int) (*tier.Segment, []byte, Indexes) {
	random := rng.New(uint64(size))
	log := make([]byte, size)
	random.Read(log[size/2:])
	s := &tier.Segment{Partition: tier.Partition{TopicID: uuid.Random(random), Topic: "a-1.b", Index: 3}, ID: uuid.Random(random),
		StartOffset: int64(size), EndOffset: int64(size) + 9, MaxTimestamp: 7, Size: int64(size), Broker: 2, EventTime: 8,
		Epochs: epoch.History{{Epoch: 2, StartOffset: int64(size)}, {Epoch: 10, StartOffset: int64(size) + 4}}}
	return s, log, Indexes{TimeIndex: []byte("time"), ProducerSnapshot: []byte("producers"), LeaderEpochs: []byte("epochs"), TxnIndex: make([]byte, size%2)}
}

func mustCopy(t *testing.T, a *Archive, size int) (*tier.Segment, []byte, Indexes) {
	t.Helper()
	s, log, indexes := sample(size)
	copied, err := a.Copy(t.Context(), s, Data{Log: bytes.NewReader(log), Indexes: indexes})
	if err != nil {
		t.Fatal(err)
	}
	s.Custom = copied.Custom
	return s, log, indexes
}

func listAll(t *testing.T, a *Archive) (all []Listed) {
	t.Helper()
	if err := a.List(t.Context(), func(l Listed) error { all = append(all, l); return nil }); err != nil {
		t.Fatal(err)
	}
	return all
}

func TestSegmentsReadBack(t *testing.T) {
	eachLayout(t, func(t *testing.T, a *Archive) {
		for _, size := range []int{0, 1, 100, 101, 400, 777} {
			s, log, indexes := mustCopy(t, a, size)
			r, err := a.Open(t.Context(), s)
			if err != nil {
				t.Fatal(err)
			}
			for from := 0; from <= size; from += 50 {
				for _, n := range []int{1, 100, 251, 9999} {
					if got, err := r.ReadLog(t.Context(), int64(from), int64(n), nil); err != nil || !bytes.Equal(got, log[from:min(from+n, size)]) {
						t.Fatalf("%d bytes at %d of %d: %v", n, from, size, err)
					}
				}
			}
			for kind, want := range indexes {
				if got, err := r.Index(t.Context(), IndexKind(kind)); err != nil || !bytes.Equal(got, want) {
					t.Errorf("index %d: %q, %v", kind, got, err)
				}
			}
			listed := listAll(t, a)
			if len(listed) != 1 || !listed[0].Complete {
				t.Fatalf("%+v", listed)
			}
			if _, described, err := a.OpenListed(t.Context(), listed[0]); err != nil || a.o.Layout == Aiven && !reflect.DeepEqual(described, s) {
				t.Errorf("%+v, %v", described, err)
			}
			if err := errors.Join(a.Delete(t.Context(), s), a.Delete(t.Context(), s)); err != nil || listAll(t, a) != nil {
				t.Fatal("not deleted", err)
			}
			if _, err := r.Index(t.Context(), TxnIndex); a.o.Layout == Local && !errors.Is(err, store.ErrNotFound) {
				t.Errorf("a deleted segment seems to have no aborts: %v", err)
			}
		}
	})
}

func TestCopyFailsWithItsLog(t *testing.T) {
	eachLayout(t, func(t *testing.T, a *Archive) {
		s, log, indexes := sample(200)
		failsAtEnd := func() io.Reader { return io.MultiReader(bytes.NewReader(log), iotest.ErrReader(errors.New("bad CRC"))) }
		for i, r := range []io.Reader{bytes.NewReader(log[:100]), bytes.NewReader(append(log, 0)), failsAtEnd(), iotest.DataErrReader(failsAtEnd())} {
			if _, err := a.Copy(t.Context(), s, Data{Log: r, Indexes: indexes}); err == nil || listAll(t, a) != nil {
				t.Errorf("log %d was stored: %v", i, err)
			}
		}
	})
}

// failing lets a number of changes through.
type failing struct {
	store.Store
	left int
}

func (f *failing) Put(ctx context.Context, key string, body io.Reader) (int64, error) {
	if f.left--; f.left < 0 {
		return 0, store.ErrUnreachable
	}
	return f.Store.Put(ctx, key, body)
}

func TestInterruptedCopyIsIncomplete(t *testing.T) {
	eachLayout(t, func(t *testing.T, a *Archive) {
		s, log, indexes := sample(201)
		for puts := 1; puts < len(a.suffixes()); puts++ {
			_, err := New(&failing{a.store, puts}, a.o).Copy(t.Context(), s, Data{Log: bytes.NewReader(log), Indexes: indexes})
			if listed := listAll(t, a); !errors.Is(err, store.ErrUnreachable) || len(listed) != 1 || listed[0].Complete {
				t.Errorf("after %d puts: %v, %+v", puts, err, listed)
			}
		}
	})
}

func TestDamagedLogIsCorrupt(t *testing.T) {
	eachLayout(t, func(t *testing.T, a *Archive) {
		s, _, _ := mustCopy(t, a, 400)
		r, _ := a.Open(t.Context(), s)
		stored, _ := a.store.Get(t.Context(), r.stem+logSuffix, 0, 9999, nil)
		damaged := [][]byte{stored[:len(stored)-1]}
		if r.isTransformed() { // otherwise the batches' CRCs tell
			damaged = append(damaged, bytes.Clone(stored))
			damaged[1][len(stored)-20]++
		}
		for _, content := range damaged {
			a.store.Put(t.Context(), r.stem+logSuffix, bytes.NewReader(content))
			if _, err := r.ReadLog(t.Context(), 0, 400, nil); !errors.Is(err, ErrCorrupt) {
				t.Error(err)
			}
		}
	})
}

func TestCustomMetadataOutlastsThePrefix(t *testing.T) {
	objects := store.NewDirectory(memfs.New(), "/")
	s, _, _ := mustCopy(t, New(objects, Options{Prefix: "old/", RecordBytes: true, RecordPrefix: true, RecordKey: true}), 10)
	a := New(objects, Options{Prefix: "new/"})
	if _, err := a.Open(t.Context(), s); err != nil {
		t.Error(err)
	}
	for _, custom := range []layout.Custom{{Stem: new("other")}, {Prefix: new("../")}} {
		if s.Custom = custom.Encode(); a.Delete(t.Context(), s) == nil {
			t.Errorf("%q led a deletion elsewhere", s.Custom)
		}
	}
}

func TestMissingKeyPairIsNamed(t *testing.T) {
	objects := store.NewDirectory(memfs.New(), "/")
	s, _, _ := mustCopy(t, New(objects, Options{Keys: keyring()}), 10)
	if _, err := New(objects, Options{}).Open(t.Context(), s); !errors.Is(err, layout.ErrNoKey) || !strings.Contains(err.Error(), `"k:1"`) {
		t.Error(err)
	}
}

func TestCompressedBatchesAreNotCompressedAgain(t *testing.T) {
	a := New(store.NewDirectory(memfs.New(), "/"), Options{Compress: true, SkipCompressed: true})
	for codec, want := range map[byte]int64{0: 200, 4: 1} {
		s, log, indexes := sample(200)
		log[22] = codec
		a.Copy(t.Context(), s, Data{Log: bytes.NewReader(log), Indexes: indexes})
		if r, err := a.Open(t.Context(), s); err != nil || r.ChunkBytes() != want {
			t.Errorf("codec %d: %+v, %v", codec, r, err)
		}
	}
}

func TestAnotherKeyPairOfTheSameNameIsRefused(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	objects := store.NewDirectory(memfs.New(), "/")
	ring := &layout.Keyring{Active: "k:1", Pairs: map[string]*rsa.PrivateKey{"k:1": key, "new": key}, Random: rand.Reader}
	right, wrong := New(objects, Options{Keys: keyring()}), New(objects, Options{Keys: ring})
	s, _, _ := mustCopy(t, right, 10)
	expect := func(want error, a *Archive, cluster string, earlier ...*tier.Segment) {
		t.Helper()
		if err := a.CheckKeyPair(t.Context(), cluster, func() []*tier.Segment { return earlier }); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	expect(layout.ErrOtherKey, wrong, "a", s) // a bucket without fingerprints
	expect(nil, right, "a", s)
	expect(layout.ErrOtherKey, wrong, "a")
	expect(nil, right, "a")
	expect(nil, wrong, "b")
	if _, err := wrong.Open(t.Context(), s); !IsUnreadable(err) {
		t.Error(err)
	}
	ring.Active = "new"
	expect(nil, wrong, "a", s)
}

type archived struct{ store.Store }

func (archived) Get(context.Context, string, int64, int64, []byte) ([]byte, error) {
	return nil, store.ErrArchived
}

func TestArchivedSegmentExists(t *testing.T) {
	s, _, _ := sample(1)
	if found, err := New(archived{}, Options{}).Has(t.Context(), s); !found || err != nil {
		t.Error(found, err)
	}
}

// unsorted lists by suffix, so that the objects of a segment are apart.
type unsorted struct{ store.Store }

func (u unsorted) List(ctx context.Context, prefix string, visit func(store.Object) error) error {
	var all []store.Object
	err := u.Store.List(ctx, prefix, func(o store.Object) error { all = append(all, o); return nil })
	slices.SortFunc(all, func(a, b store.Object) int { return strings.Compare(path.Ext(b.Key)+b.Key, path.Ext(a.Key)+a.Key) })
	for _, o := range all {
		err = errors.Join(err, visit(o))
	}
	return err
}

func TestListingNeedNotBeSorted(t *testing.T) {
	eachLayout(t, func(t *testing.T, a *Archive) {
		mustCopy(t, a, 1)
		mustCopy(t, a, 2)
		if got := listAll(t, New(unsorted{a.store}, a.o)); len(got) != 2 || !reflect.DeepEqual(got, listAll(t, a)) {
			t.Errorf("%+v", got)
		}
	})
}

func TestHasNeedsEveryRequiredObject(t *testing.T) {
	eachLayout(t, func(t *testing.T, a *Archive) {
		for _, suffix := range a.suffixes() {
			s, _, _ := mustCopy(t, a, 2)
			stem, _ := a.locate(s)
			a.store.Delete(t.Context(), stem+suffix)
			if found, err := a.Has(t.Context(), s); err != nil || found != (suffix == TxnIndex.suffix()) {
				t.Errorf("without %s: %v, %v", suffix, found, err)
			}
		}
	})
}

// topicsOnly has no rights to the folder of the clusters.
type topicsOnly struct{ store.Store }

func (s topicsOnly) Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	if strings.HasPrefix(key, ClustersFolder) {
		return nil, store.ErrDenied
	}
	return s.Store.Get(ctx, key, offset, length, buf)
}

func (s topicsOnly) Put(ctx context.Context, key string, body io.Reader) (int64, error) {
	if strings.HasPrefix(key, ClustersFolder) {
		return 0, store.ErrDenied
	}
	return s.Store.Put(ctx, key, body)
}

func TestChecksBeforeAnUploadNeedOnlyRightsToSegments(t *testing.T) {
	a := New(topicsOnly{store.NewDirectory(memfs.New(), "/")}, Options{Keys: keyring()})
	s, _, _ := mustCopy(t, a, 10)
	if err := a.CheckKeyPair(t.Context(), "a", func() []*tier.Segment { return []*tier.Segment{s} }); err != nil {
		t.Error(err)
	}
	if found, err := a.HasLease(t.Context(), "a", 1); found || err != nil {
		t.Error(found, err)
	}
}
