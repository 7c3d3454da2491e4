package storage

import (
	"math"
	"testing"

	"weir/internal/common/config"
	"weir/internal/node/storage/segment"
)

func TestRollReason(t *testing.T) {
	cfg := &config.Topic{SegmentMs: 1000, SegmentBytes: 10000}
	empty := segment.Usage{FirstTimestamp: -1, CreatedMs: 1000}
	timed := segment.Usage{Bytes: 70, FirstTimestamp: 100, CreatedMs: 1000}
	untimed := segment.Usage{Bytes: 70, FirstTimestamp: -1, CreatedMs: 1000}
	for name, c := range map[string]struct {
		active                              segment.Usage
		bytes, last, maxTs, jitterMs, nowMs int64
		want                                string
	}{
		"empty and old":             {active: empty, nowMs: 1 << 40},
		"empty and too small":       {active: empty, bytes: 10001, want: "size"},
		"empty and too far":         {active: empty, last: math.MaxInt32 + 1, want: "offset range"},
		"at the size":               {active: timed, bytes: 9930},
		"over the size":             {active: timed, bytes: 9931, want: "size"},
		"at the age":                {active: timed, maxTs: 1100},
		"over the age":              {active: timed, maxTs: 1101, want: "age"},
		"jitter":                    {active: timed, maxTs: 1100, jitterMs: 1, want: "age"},
		"only the clock":            {active: timed, nowMs: 1 << 40},
		"at the last offset":        {active: timed, last: math.MaxInt32},
		"over the last offset":      {active: timed, last: math.MaxInt32 + 1, want: "offset range"},
		"full index":                {active: segment.Usage{Bytes: 70, IndexFull: true}, want: "index size"},
		"no timestamps, at the age": {active: untimed, nowMs: 2000},
		"no timestamps, too old":    {active: untimed, nowMs: 2001, want: "age"},
	} {
		in := &incoming{bytes: make([]byte, c.bytes), last: c.last, maxTs: c.maxTs}
		if got := rollReason(cfg, c.active, in, c.jitterMs, c.nowMs); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
