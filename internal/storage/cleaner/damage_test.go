package cleaner

import (
	"encoding/binary"
	"strings"
	"testing"

	"weir/internal/config"
	"weir/internal/protocol/batch"
)

func TestUnreadableDirtyMarkerDeletesNothing(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.SegmentBytes = 100 })
	e.puts("a=1", "a=2")
	e.marker(1, 0, false)
	e.roll()
	before := e.log.Size()
	e.damage(2, func(b []byte) {
		b[batch.HeaderLen] = 0x7f // a negative record length, under a valid CRC
		binary.BigEndian.PutUint32(b[17:], batch.Batch(b).ComputeCRC())
	})
	if e.cleaner.Step(t.Context()) || e.log.Size() != before {
		t.Errorf("%d of %d bytes are left", e.log.Size(), before)
	}
	bad := e.cleaner.Uncleanable()
	if len(bad) != 1 || !strings.Contains(bad[0].Err.Error(), "00000000000000000002.log: broken batch at position 0") {
		t.Errorf("uncleanable: %v", bad)
	}
}
