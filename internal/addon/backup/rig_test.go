package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

// rig is a backup in memory.
type rig struct {
	*testing.T
	*Repository
	fs        *memfs.FS
	now       time.Time
	sealBytes int64 // of its writers
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, fs: memfs.New(), now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	r.ok(r.fs.MkdirAll("/b", 0o700))
	r.ok(r.fs.SyncDir("/"))
	r.Repository = New(Options{Store: store.NewDirectory(r.fs, "/b"), Name: "/b", Clock: clock.System{}})
	return r
}

func (r *rig) ok(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) begin() *Writer {
	r.Helper()
	w, err := r.Begin(r.Context(), "cluster")
	r.ok(err)
	w.SealBytes = r.sealBytes
	return w
}

// buildEntries makes a batch of each letter: a dot is a plain record, a small letter a record in that producer's
// transaction, and a capital its commit marker.
func buildEntries(offset int64, letters string) []byte {
	var entries []byte
	for i, letter := range []byte(letters) {
		o := batch.NewOptions()
		o.BaseOffset = offset + int64(i)
		if letter != '.' {
			o.Transactional = true
			o.ProducerID = int64(letter | 0x20)
			o.Control = letter < 'a'
		}
		b := batch.NewBuilder(o)
		b.Append(1, []byte{0, 0, 0, 1}, []byte("confidential"), nil)
		entries = append(entries, b.Build()...)
	}
	return entries
}

// commit writes a point, an hour after the last, whose one topic has these chunks in a new series.
func (r *rig) commit(name string, chunks ...string) *Point {
	r.Helper()
	w := r.begin()
	topic := Topic{Name: name, ID: uuid.UUID{name[0]}, Replicas: 1}
	l := w.Restart(Log{}, 0)
	for _, letters := range chunks {
		var err error
		l, err = w.Append(r.Context(), &topic, l, buildEntries(l.End, letters), 0)
		r.ok(err)
	}
	topic.Logs = []Log{l}
	r.now = r.now.Add(time.Hour)
	p := &Point{Summary: Summary{Time: r.now}, Topics: []Topic{topic}}
	r.ok(w.Commit(r.Context(), p))
	return p
}

// read is the reverse of buildEntries. An abort marker is "!", and an offset without a record is "_".
func (r *rig) read(topic *Topic, from int64) (letters string, gaps []string) {
	r.Helper()
	reader, err := r.OpenLog(r.Context(), topic, topic.Logs[0], from)
	r.ok(err)
	for {
		piece, err := reader.Next(r.Context(), new(Buffer))
		if errors.Is(err, io.EOF) {
			return letters, gaps
		}
		r.ok(err)
		if g := piece.Gap; g != nil {
			gaps = append(gaps, fmt.Sprintf("%d-%d in %d", g.From, g.To, len(g.Objects)))
		}
		for rest := piece.Entries; len(rest) > 0; {
			var b batch.Batch
			b, rest, err = batch.Next(rest)
			r.ok(err)
			for from+int64(len(letters)) < b.BaseOffset() {
				letters += "_"
			}
			letters += describeBatch(b)
		}
	}
}

func describeBatch(b batch.Batch) string {
	for record := range b.Records(nil) {
		switch {
		case !b.IsTransactional():
			return "."
		case !b.IsControl():
			return string(rune(b.ProducerID()))
		case record.Key[3] == 0:
			return "!"
		default:
			return string(rune(b.ProducerID() &^ 0x20))
		}
	}
	return "_"
}

func (r *rig) flipLastBit(key string) {
	info, err := r.fs.Stat("/b/" + key)
	r.ok(err)
	r.ok(r.fs.FlipBit("/b/"+key, info.Size()-1, 0))
}

func (r *rig) listKeys(prefix string) []string {
	var keys []string
	r.ok(r.o.Store.List(context.Background(), prefix, func(o store.Object) error {
		keys = append(keys, o.Key)
		return nil
	}))
	return keys
}
