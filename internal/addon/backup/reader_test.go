package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"testing"
	"time"

	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/vfs"
)

func TestReadAroundDamage(t *testing.T) {
	for name, c := range map[string]struct {
		removed, flipped []int64
		want, gaps       string
	}{
		"whole":       {want: ".abA.aAB.c.c!", gaps: "[]"},
		"first":       {removed: []int64{0}, want: "___A.aAB.c.c!", gaps: "[0-3 in 1]"},
		"one marker":  {removed: []int64{1}, want: ".ab!__AB.c.c!", gaps: "[3-6 in 1]"},
		"two missing": {removed: []int64{1, 2}, want: ".ab!!____c.c!", gaps: "[3-9 in 2]"},
		"two damaged": {flipped: []int64{1, 2}, want: ".ab!__!!_c.c!", gaps: "[3-6 in 1 6-9 in 1]"},
		"last":        {flipped: []int64{3}, want: ".abA.aAB.___!", gaps: "[9-12 in 1]"},
		"all":         {removed: []int64{0, 1, 2, 3}, want: "____________!", gaps: "[0-12 in 4]"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			topic := &r.commit("orders", ".ab", "A.a", "AB.", "c.c").Topics[0]
			for _, number := range c.removed {
				r.ok(r.fs.Remove("/b/" + chunkKey(topic, topic.Logs[0], number)))
			}
			for _, number := range c.flipped {
				r.flipLastBit(chunkKey(topic, topic.Logs[0], number))
			}
			if _, gaps := r.read(topic, 0); fmt.Sprint(gaps) != c.gaps {
				t.Errorf("the gaps are %v, want %s", gaps, c.gaps)
			}
			for from := range len(c.want) + 1 {
				if got, _ := r.read(topic, int64(from)); got != c.want[from:] {
					t.Errorf("from offset %d the log is %q, want %q", from, got, c.want[from:])
				}
			}
		})
	}
}

func TestEveryDamagedByteIsNoticed(t *testing.T) {
	r := newRig(t)
	topic := &r.commit("orders", "a").Topics[0]
	for _, key := range []string{chunkKey(topic, topic.Logs[0], 0), pointKeys(1)[0]} {
		info, err := r.fs.Stat("/b/" + key)
		r.ok(err)
		for position := range info.Size() {
			r.ok(r.fs.FlipBit("/b/"+key, position, uint(position%8)))
			if _, _, err := r.readObject(t.Context(), key, new(Buffer)); AsDamage(err) == nil {
				t.Fatalf("%s with a wrong byte %d: got %v, want damage", key, position, err)
			}
			r.ok(r.fs.FlipBit("/b/"+key, position, uint(position%8)))
		}
	}
}

type unreachable struct{ store.Creator }

func (unreachable) Get(context.Context, string, int64, int64, []byte) ([]byte, error) {
	return nil, store.ErrUnreachable
}

func TestOutageIsNoDamage(t *testing.T) {
	r := newRig(t)
	topic := &r.commit("orders", "..").Topics[0]
	reader, err := r.OpenLog(t.Context(), topic, topic.Logs[0], 0)
	r.ok(err)
	working := r.o.Store
	r.o.Store = unreachable{working}
	if _, err := reader.Next(t.Context(), new(Buffer)); !errors.Is(err, store.ErrUnreachable) {
		t.Errorf("a read returned %v, want the outage", err)
	}
	if _, err := r.Begin(t.Context(), "cluster"); !errors.Is(err, store.ErrUnreachable) {
		t.Errorf("a new run returned %v, want the outage", err)
	}
	r.o.Store = working
	piece, err := reader.Next(t.Context(), new(Buffer))
	if err != nil || !bytes.Equal(piece.Entries, buildEntries(0, "..")) {
		t.Errorf("the retry returned %d bytes and %v, want both records", len(piece.Entries), err)
	}
}

func TestEncryption(t *testing.T) {
	pair, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	for _, compress := range []bool{false, true} {
		r := newRig(t)
		r.o.Compress = compress
		r.o.Keys = &layout.Keyring{Active: "k", Pairs: map[string]*rsa.PrivateKey{"k": pair}, Random: rand.Reader}
		r.commit("orders", "aA", "..")
		p, err := r.ReadPoint(t.Context(), 1)
		r.ok(err)
		if got, _ := r.read(&p.Topics[0], 0); got != "aA.." {
			t.Errorf("the log is %q after decryption", got)
		}
		for _, key := range r.listKeys("") {
			stored, err := vfs.ReadFile(r.fs, "/b/"+key)
			if err != nil || bytes.Contains(stored, []byte("confidential")) {
				t.Errorf("%s shows a record, or cannot be read: %v", key, err)
			}
		}
		r.o.Keys = nil
		if _, err := r.Begin(t.Context(), "cluster"); !errors.Is(err, layout.ErrNoKey) {
			t.Errorf("a run without the key returned %v; it must not continue unencrypted", err)
		}
	}
}

func TestSparePoint(t *testing.T) {
	r := newRig(t)
	r.commit("orders", ".")
	r.flipLastBit(pointKeys(1)[0])
	found, err := r.CheckPoint(t.Context(), 1)
	if err != nil || len(found) != 1 || r.begin().Previous == nil {
		t.Errorf("found %v and %v, want one damaged object and a readable point", found, err)
	}
	r.flipLastBit(pointKeys(1)[1])
	if w := r.begin(); w.Previous != nil || w.Damage == nil || w.Number != 2 {
		t.Errorf("after an unreadable point the run is %+v, want number 2 from nothing", w)
	}
}

func TestChoose(t *testing.T) {
	point := func(number int64) Listed {
		return Listed{Summary: Summary{Number: number, Time: time.Unix(10*number, 500)}}
	}
	listed := []Listed{point(1), point(2), {Summary: Summary{Number: 3}, Damage: &Damage{}}, point(4)}
	for at, want := range map[int64]int64{9: 0, 10: 1, 19: 1, 35: 0, 40: 4, 99: 4} {
		got, err := Choose(listed, time.Unix(at, 0))
		if got.Number != want || (err != nil) != (want == 0) {
			t.Errorf("at %d s: chose point %d (%v), want %d", at, got.Number, err, want)
		}
	}
}

func FuzzObject(f *testing.F) {
	object, _ := appendObject(nil, header{Key: "k"}, []byte("body"))
	f.Add(object)
	f.Add(buildEntries(0, ".aA"))
	f.Add([]byte(`{"topics":[{"name":"a","id":"AQAAAAAAAAAAAAAAAAAAAA","replicas":1,"logs":[{"run":1,"end":2}]}],
		"groups":[{"id":"g","offsets":[{"topic":"a","offset":1}]}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if h, body, err := parseHeader("k", data); err == nil && (h.Key != "k" || !bytes.HasSuffix(data, body)) {
			t.Errorf("accepted the header %+v", h)
		}
		if after, err := (State{}).advance(data); err == nil && after.TotalBytes != int64(len(data)) {
			t.Errorf("counted %d of %d bytes", after.TotalBytes, len(data))
		}
		p, err := parsePoint(data)
		if err != nil {
			return
		}
		for _, topic := range p.Topics {
			key := chunkKey(&topic, topic.Logs[0], 0)
			if _, ok := parseChunkKey(key); !ok || store.CheckKey(key) != nil {
				t.Errorf("an accepted point leads to the key %q", key)
			}
		}
	})
}
