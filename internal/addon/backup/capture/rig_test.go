package capture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/mirror/source"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

// rig is a cluster whose topic a has the records "abcd", and an empty backup.
type rig struct {
	*testing.T
	fakeCluster
	o       Options
	a       *fakeTopic
	files   *memfs.FS
	created byte
	last    *Result
}

func runCase(t *testing.T, name string, test func(r *rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := &rig{T: t}
			r.topics = map[string]*fakeTopic{}
			r.a = r.create("a", "abcd")
			fsys := memfs.New()
			r.check(fsys.MkdirAll("/b", 0o700))
			r.files = fsys
			r.o.Clock = clock.System{}
			r.o.Repository = backup.New(backup.Options{Store: store.NewDirectory(fsys, "/b"), Clock: r.o.Clock})
			test(r)
		})
	})
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) expect(what string, got, want any) {
	r.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func (r *rig) create(name, letters string) *fakeTopic {
	r.created++
	t := &fakeTopic{id: uuid.UUID{r.created}, openAt: -1, committed: -1, configs: map[string]string{}}
	t.write(letters)
	r.topics[name] = t
	return t
}

// afterCall changes the cluster after the nth response of an API in the next run.
func (r *rig) afterCall(key kmsg.Key, n int, change func()) {
	r.after = func(_ string, res kmsg.Response) {
		if res.Key() == key.Int16() && r.calls[key] == n {
			change()
		}
	}
}

func (r *rig) connect() {
	r.calls = map[kmsg.Key]int{}
	r.o.Client = source.New(source.Options{
		Bootstrap: []string{"b1:1"}, Dial: r.dial, Timeout: time.Second, Clock: r.o.Clock,
	})
}

func (r *rig) tryBackup(ctx context.Context) (err error) {
	r.connect()
	defer r.o.Client.Close()
	r.last, err = Run(ctx, r.o)
	r.after = nil
	return err
}

// backUp expects a point with some content, as in "a=abc b=x g:a@2", and with faults that contain some words.
func (r *rig) backUp(content string, faults ...string) {
	r.Helper()
	r.check(r.tryBackup(r.Context()))
	p := r.last.Point
	var got []string
	for _, t := range p.Topics {
		got = append(got, t.Name+"="+r.readLetters(&t))
	}
	for _, g := range p.Groups {
		for _, o := range g.Offsets {
			got = append(got, fmt.Sprintf("%s:%s@%d", g.ID, o.Topic, o.Offset))
		}
	}
	r.expect(fmt.Sprint("faults ", p.Faults), len(p.Faults), len(faults))
	for i, words := range faults {
		r.expect(p.Faults[i], strings.Contains(p.Faults[i], words), true)
	}
	r.expect("content", strings.Join(got, " "), content)
}

// readLetters shows the abort marker that a restore adds as "!".
func (r *rig) readLetters(t *backup.Topic) string {
	reader, err := r.o.Repository.OpenLog(r.Context(), t, t.Logs[0], 0)
	r.check(err)
	var letters []byte
	for {
		piece, err := reader.Next(r.Context(), new(backup.Buffer))
		if errors.Is(err, io.EOF) {
			return string(letters)
		}
		r.check(err)
		r.expect("gap", piece.Gap, nil)
		for len(piece.Entries) > 0 {
			var b batch.Batch
			b, piece.Entries, err = batch.Next(piece.Entries)
			r.check(err)
			for record, err := range b.Records(nil) {
				r.check(err)
				letters = append(letters, max(record.Value[0], '!'))
			}
		}
	}
}

func (r *rig) firstLog() backup.Log { return r.last.Point.Topics[0].Logs[0] }
