package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/store"
)

// bucket is the object store of a tier or of a backup. Its own methods respond at once and never fail; nodes use it
// through a storeLink.
type bucket struct {
	w       *World
	objects map[string][]byte
	faults  map[int32]storeFault // by id of node

	failPercent, latencyMs int
}

// storeFate is what becomes of one request to the store.
type storeFate string

const (
	storeWorks   storeFate = ""
	storeSlow    storeFate = "slow"    // at times slower than the caller's timeout
	storeRefuses storeFate = "refuses" // an error, without effect
	storeHangs   storeFate = "hangs"   // no response and no effect
	storeForgets storeFate = "forgets" // it takes effect, and the response is lost
	storeDelays  storeFate = "delays"  // it takes effect long after the caller has given up
	storeMixed   storeFate = "mixed"   // any of these for each request
)

// storeFault is how the store treats one node for a while.
type storeFault struct {
	fate  storeFate
	until time.Time
}

var errStore = errors.New("internal error of the store")

func newBucket(w *World, failPercent, latencyMs int) *bucket {
	return &bucket{
		w: w, objects: map[string][]byte{}, faults: map[int32]storeFault{},
		failPercent: failPercent, latencyMs: latencyMs,
	}
}

// Put implements store.Store.
func (b *bucket) Put(_ context.Context, key string, body io.Reader) (int64, error) {
	raw, err := io.ReadAll(body)
	if err != nil {
		return 0, err
	}
	if b.isSegmentKey(key) {
		b.w.copies.checkPut(key, raw)
	}
	b.objects[key] = raw
	return int64(len(raw)), nil
}

// Create implements store.Creator.
func (b *bucket) Create(_ context.Context, key string, data []byte) error {
	if _, exists := b.objects[key]; exists {
		return store.ErrExists
	}
	b.objects[key] = slices.Clone(data)
	return nil
}

// Get implements store.Store.
func (b *bucket) Get(_ context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	raw, ok := b.objects[key]
	if !ok {
		return nil, store.ErrNotFound
	}
	raw = raw[min(offset, int64(len(raw))):]
	return append(buf[:0], raw[:min(length, int64(len(raw)))]...), nil
}

// Delete implements store.Store.
func (b *bucket) Delete(_ context.Context, key string) error {
	if _, ok := b.objects[key]; ok && b.isSegmentKey(key) {
		b.w.copies.checkDelete(key)
	}
	delete(b.objects, key)
	return nil
}

// List implements store.Store.
func (b *bucket) List(_ context.Context, prefix string, visit func(store.Object) error) error {
	for _, key := range slices.Sorted(maps.Keys(b.objects)) {
		if !strings.HasPrefix(key, prefix) {
			continue
		}
		if err := visit(store.Object{Key: key, Size: int64(len(b.objects[key]))}); err != nil {
			return err
		}
	}
	return nil
}

// Probe implements store.Store.
func (*bucket) Probe(context.Context) error { return nil }

func (b *bucket) isSegmentKey(key string) bool {
	return b == b.w.bucket && !strings.HasPrefix(key, archive.ClustersFolder)
}

// keys returns the keys of the segments' objects.
func (b *bucket) keys() []string {
	all := slices.Sorted(maps.Keys(b.objects))
	return slices.DeleteFunc(all, func(key string) bool { return !b.isSegmentKey(key) })
}

// disturb gives the requests of one node, or with nil of all, a fate for a while.
func (b *bucket) disturb(only *node, f storeFate, d time.Duration) {
	for _, n := range b.w.nodes {
		if only == nil || only == n {
			n.logger.Info("- store disturbed", "fate", f, "for", d)
			b.faults[n.id] = storeFault{f, b.w.clock.Now().Add(d)}
		}
	}
}

func (b *bucket) fateOf(n *node) storeFate {
	w, f := b.w, b.faults[n.id]
	if !w.clock.Now().Before(f.until) {
		if w.healed || w.random().IntN(100) >= b.failPercent {
			return storeWorks
		}
		f.fate = storeMixed
	}
	if f.fate == storeMixed {
		return oneOf(w.random(), storeWorks, storeWorks, storeSlow, storeRefuses, storeHangs, storeForgets, storeDelays)
	}
	return f.fate
}

// storeLink is the store as one node reaches it.
type storeLink struct {
	n      *node
	bucket *bucket
}

// send has a request arrive at the store, where it does effect, and waits for the response.
func (s storeLink) send(ctx context.Context, effect func() error) error {
	n, w := s.n, s.n.w
	if n.cut {
		return errPowerOff
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}
	f, there := s.bucket.fateOf(n), w.between(0, s.bucket.latencyMs)
	if w.healed { // a slow store cannot keep up with the writers
		there = min(there, time.Millisecond)
	}
	back, err, responded := there, store.ErrUnreachable, false
	switch f {
	case storeSlow:
		there, back = w.between(20, storeMs), w.between(20, storeMs)
	case storeDelays:
		there = w.between(50, 1500)
	}
	if f != storeWorks {
		w.count.StoreFaults++
	}
	respond := func() { responded = true; w.touch(n) }
	if f != storeRefuses && f != storeHangs {
		w.after(there, func() {
			if result := effect(); f == storeWorks || f == storeSlow {
				err = result
				w.after(back, respond)
			}
		})
	}
	if f == storeRefuses || (f == storeForgets || f == storeDelays) && w.oneIn(2) {
		err = oneOf(w.random(), errStore, errStore, store.ErrUnreachable, store.ErrDenied)
		w.after(2*back, respond)
	}
	if n.tasks.Until(func() bool { return responded || ctx.Err() != nil }); !responded {
		return context.Cause(ctx)
	}
	return err
}

// Put implements store.Store. It often waits in the middle of the body, so that the log can change during an upload.
func (s storeLink) Put(ctx context.Context, key string, body io.Reader) (int64, error) {
	w, raw := s.n.w, &bytes.Buffer{}
	_, err := io.CopyN(raw, body, 1+w.random().Int64N(int64(4*w.set.SegmentBytes)))
	if err == nil {
		err = s.Probe(ctx)
	}
	if err == nil {
		_, err = raw.ReadFrom(body)
	}
	if err != nil && err != io.EOF {
		return 0, err
	}
	size := int64(raw.Len())
	return size, s.send(ctx, func() error {
		_, err := s.bucket.Put(ctx, key, raw)
		return err
	})
}

// Create implements store.Creator. It sometimes repeats its request, as the S3 client does after a lost response.
func (s storeLink) Create(ctx context.Context, key string, data []byte) error {
	data = slices.Clone(data) // the request may arrive after the call has failed
	create := func() error { return s.bucket.Create(ctx, key, data) }
	err := s.send(ctx, create)
	if w := s.n.w; !w.healed && w.oneIn(20) {
		return s.send(ctx, create)
	}
	return err
}

// Get implements store.Store.
func (s storeLink) Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	var raw []byte
	if err := s.send(ctx, func() (err error) {
		raw, err = s.bucket.Get(ctx, key, offset, length, nil) // may run after the call has failed
		return err
	}); err != nil {
		return nil, err
	}
	return append(buf[:0], raw...), nil
}

// Delete implements store.Store.
func (s storeLink) Delete(ctx context.Context, key string) error {
	return s.send(ctx, func() error { return s.bucket.Delete(ctx, key) })
}

// List implements store.Store.
func (s storeLink) List(ctx context.Context, prefix string, visit func(store.Object) error) error {
	if err := s.Probe(ctx); err != nil {
		return err
	}
	return s.bucket.List(ctx, prefix, visit)
}

// Probe implements store.Store.
func (s storeLink) Probe(ctx context.Context) error { return s.send(ctx, func() error { return nil }) }

func (w *World) openBucket() {
	w.bucket = newBucket(w, w.set.Tier.FailPercent, w.set.Tier.LatencyMs)
	w.copies = &copies{w: w, archive: w.newArchive(w.bucket), byID: map[string]*remoteCopy{}}
}

func (w *World) newArchive(s store.Store) *archive.Archive {
	o := archive.Options{Layout: archive.Aiven, ChunkBytes: w.set.Tier.ChunkBytes, Compress: w.set.Tier.Compress}
	if w.set.Tier.LocalLayout {
		o.Layout = archive.Local
	}
	return archive.New(s, o)
}
