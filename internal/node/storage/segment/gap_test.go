package segment

import (
	"errors"
	"testing"

	"weir/internal/common/base/vfs"
)

func TestGapBlamesTheLogUnlessTheIndexIsRefuted(t *testing.T) {
	size := len(records(0, 1))
	flip := func(fromEnd int, mask byte) func([]byte) []byte {
		return func(b []byte) []byte { b[len(b)-fromEnd] ^= mask; return b }
	}
	cut := func(b []byte) []byte { return b[:len(b)-size] }
	for name, c := range map[string]struct {
		interval int32
		lastTime int64
		ext      string
		change   func([]byte) []byte
		from     int64
		damaged  bool
	}{
		"cut within an append by Kafka":  {1, 30, ExtIndex, flip(5, 1), 7, true},
		"time index":                     {1, 30, ExtTimeIndex, flip(1, 1), 7, false},
		"time index of an earlier batch": {4096, 5, ExtTimeIndex, flip(1, 8), 7, false},
		"cut":                            {1, 30, ExtLog, cut, 2, true},
		"cut of an older batch":          {1, 5, ExtLog, cut, 2, true},
		"cut without an offset index":    {4096, 30, ExtLog, cut, 2, true},
		"base offset":                    {1, 30, ExtLog, flip(size-7, 4), 3, true},
		"base offset of an older batch":  {1, 5, ExtLog, flip(size-7, 4), 3, true},
		"base offset, no offset index":   {4096, 30, ExtLog, flip(size-7, 4), 3, true},
	} {
		fs := newFS(t)
		s := create(t, options(fs, 0))
		s.SetConfig(c.interval, 1<<20)
		put(t, s, records(0, 10))
		put(t, s, records(1, 20))
		put(t, s, records(6, c.lastTime))
		must(t, s.Deactivate())
		must(t, s.Close())
		must(t, vfs.WriteFileAtomic(fs, Path(dir, 0, c.ext, ""), c.change(file(t, fs, 0, c.ext))))
		s = open(t, options(fs, 0))
		if err := s.CheckGap(c.from, 16); errors.As(err, new(*CorruptError)) != c.damaged || s.IndexBypassed() == c.damaged {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
