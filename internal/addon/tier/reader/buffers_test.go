package reader

import (
	"bytes"
	"testing"
	"time"

	"weir/internal/addon/tier/archive"
)

func TestResponseKeepsItsBufferAfterEviction(t *testing.T) {
	withRig(t, setup{archive: &archive.Options{Layout: archive.Aiven}}, func(t *testing.T, r *rig) {
		l := r.newLog().fill(300)
		l.offload()
		q := request(0)
		q.MaxBytes = 1 << 20
		want, _, err := l.read(q)
		check(t, err)
		got, err := r.reader.Read(l.Replica, q)
		check(t, err)
		file := got.Regions[0].File.File().(*memoryFile)
		if file.buffer == nil || file.buffer.pool == nil {
			t.Fatal("the response has no pooled buffer")
		}
		pause(time.Minute)
		l.wantAll(100)
		pause(time.Minute)
		if !bytes.HasPrefix(file.Bytes(), want[0]) {
			t.Error("another piece has overwritten the response")
		}
		if got.Release(); file.buffer.users.Load() != 0 {
			t.Errorf("the buffer still has %d users", file.buffer.users.Load())
		}
	})
}
