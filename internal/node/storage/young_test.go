package storage

import (
	"errors"
	"testing"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// newYoungLog returns a log that was just written. Only the positions of its second half are known without a lookup.
func newYoungLog(t *testing.T) *cachedLog {
	c := newEmptyCachedLog(t)
	c.fill(2 * cachedBatches)
	return c
}

func TestYoungRecordsAreNotVerifiedAgain(t *testing.T) {
	c := newYoungLog(t)
	c.expectVerified(0, 16, 0)
	c.pass(segment.IntactMs / 2)
	c.fill(2)
	check(t, c.log.Roll())
	c.expectVerified(0, 18, 0)
	c.pass(segment.IntactMs/2 - 2*segment.BusyMs - 1)
	c.expectVerified(0, 4, 0)
	c.pass(1)
	c.expectVerified(0, 4, 4)
	c.expectVerified(16, 2, 0)
}

func TestYoungEmptyBatchesAreFound(t *testing.T) {
	c := newYoungLog(t)
	empty := build(spec{at: c.log.LogEnd()})
	raw := (&batch.Filter{Empty: true}).Remnant(batch.Entry(empty))
	_, err := c.log.Append(raw, Append{Origin: producer.OriginReplication})
	check(t, err)
	r, err := c.log.Read(0, 1<<20, c.log.LogEnd(), true)
	check(t, err)
	defer r.Release()
	if want := (segment.Span{From: 16 * c.batchLen, To: r.Size}); len(r.Empty) != 1 || r.Empty[0] != want {
		t.Errorf("empty batches at %v, want %v", r.Empty, want)
	}
}

func TestBusyLogReadsNeitherFileNorStamp(t *testing.T) {
	c := newYoungLog(t)
	c.append(spec{size: cachedValue})
	read, stamps := c.disk.read, c.disk.stamps
	for range 5 {
		c.pass(segment.BusyMs - 1)
		from := c.append(spec{size: cachedValue}).FirstOffset
		c.append(spec{size: cachedValue})
		c.verifies(from, 2)
	}
	if c.disk.read != read || c.disk.stamps != stamps {
		t.Errorf("%d bytes and %d stamps were read", c.disk.read-read, c.disk.stamps-stamps)
	}
}

func TestYoungRecordsAreTrustedForASecondIfThePlatformCannotTell(t *testing.T) {
	for _, noStamp := range []bool{false, true} {
		c := newEmptyCachedLog(t)
		c.disk.cached, c.disk.noStamp = new(false), noStamp
		for range 2 * cachedBatches {
			c.append(spec{size: cachedValue})
		}
		c.pass(segment.BusyMs/2 + 1)
		c.expectVerified(0, 4, 0)
		c.append(spec{size: cachedValue})
		c.pass(segment.BusyMs / 2)
		c.expectVerified(0, 4, 4)
		c.expectVerified(16, 1, 0) // the older read has taken nothing from the followers
		c.disk.cached = new(true)  // a kernel that has once failed to tell is not asked, so no check may last
		c.expectVerified(0, 4, 4)
		c.expectVerified(0, 4, 4)
	}
}

func TestDamagedYoungRecordsAreRefused(t *testing.T) {
	const damaged = 5
	write := func(c *cachedLog) { c.flipBit(firstFile(segment.ExtLog), int(8*c.inValue(damaged))) }
	rot := func(c *cachedLog) *segment.Segment {
		c.rot(c.inValue(damaged))
		return c.log.Local().Segments()[0]
	}
	for name, harm := range map[string]func(c *cachedLog){
		"evicted":                    func(c *cachedLog) { rot(c) },
		"evicted from a busy log":    func(c *cachedLog) { rot(c); c.append(spec{}) },
		"written by another program": write,
		"written before an append":   func(c *cachedLog) { write(c); c.append(spec{}) },
		"written just after a roll": func(c *cachedLog) {
			c.append(spec{})
			check(c.t, c.log.Roll())
			write(c)
		},
		"loaded by a lookup": func(c *cachedLog) {
			c.rot(damaged*c.batchLen + batch.HeaderLen + 100)
			_, _, err := c.log.Local().Segments()[0].Position(damaged)
			check(c.t, err)
		},
		"loaded by a walk that verifies nothing": func(c *cachedLog) {
			for _, err := range rot(c).Batches(0, cachedBatches*c.batchLen) {
				check(c.t, err)
			}
		},
		"loaded by a repair": func(c *cachedLog) {
			_, err := rot(c).ReadRaw(damaged*c.batchLen, c.batchLen)
			check(c.t, err)
		},
		"loaded by an upload": func(c *cachedLog) {
			region, err := rot(c).Region(0, cachedBatches*c.batchLen)
			check(c.t, err)
			defer region.Release()
			_, err = region.AppendTo(nil)
			check(c.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newYoungLog(t)
			harm(c)
			c.expectRefused(damaged)
		})
	}
}

// The kernel loads whole pages, also for a write.
func TestNeighboursDoNotHideThatAPageCameFromTheDisk(t *testing.T) {
	for name, load := range map[string]func(c *cachedLog){
		"append": func(c *cachedLog) { c.append(spec{}) },
		"read": func(c *cachedLog) {
			_, err := c.log.Local().Segments()[0].ReadRaw(cachedBatches*c.batchLen, 1)
			check(c.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newEmptyCachedLog(t)
			c.fill(cachedBatches)
			c.rot(cachedBatches*c.batchLen - 1)
			load(c)
			c.disk.cached = new(true)
			if _, err := c.fetch(cachedBatches - 1); !errors.As(err, new(*CorruptError)) {
				t.Errorf("the damaged batch: %v", err)
			}
		})
	}
}
