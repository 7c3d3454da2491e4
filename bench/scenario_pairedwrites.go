package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	writeWindow = 5 * time.Second
	shortWindow = time.Second
	// The disk's bytes are counted for diskWindow, and then up to diskLimit until there are diskRecords. With fewer,
	// what new logs and idle nodes write would outweigh small records.
	diskWindow  = 2 * time.Second
	diskLimit   = 20 * time.Second
	diskRecords = 20_000
)

// writeLoad has a client write without end, and measures a window of that.
type writeLoad struct {
	connect connector
	settle  time.Duration // from the first record to the window
	small   bool          // its records
	noDisk  bool          // it writes too little to count the disk's bytes
}

// stream is the writes to one cluster in a round.
type stream struct {
	*contender
	topic   topic
	counter *recordCounter
	client  endlessClient
	initial int64 // records before the client starts
}

func (w writeLoad) round(all lineup, plan roundPlan) {
	streams := w.open(all)
	all.limit(plan.cores)
	var spans []span
	whileWriting(streams, func(ctx context.Context) (err error) {
		spans, err = w.measureWindow(ctx, streams)
		return err
	})
	all.limit(uncapped)
	for i, s := range streams {
		s.putSpan(spans[i], rateRow, cpuRow, w.small)
		// A cluster that stays below its cap was limited by something else.
		s.put(figure{Name: coresRow, Unit: "cores", Neutral: true}, spans[i].usage.Seconds/spans[i].seconds)
		s.close()
	}
	if plan.countDisk && !w.noDisk {
		for _, c := range all {
			w.measureDisk(c, plan)
		}
	}
}

// open gives each cluster a new topic, and prepares its client.
func (w writeLoad) open(all lineup) (streams []*stream) {
	for _, c := range all {
		tp := c.topic(partitions, members)
		written := c.fill(tp, defaultLoad, 1) // returns when the followers fetch the new topic
		streams = append(streams, &stream{
			contender: c, topic: tp, counter: c.newRecordCounter(tp), client: w.connect(c.Bench, tp),
			initial: written.records,
		})
	}
	all.quiesce()
	return streams
}

// close deletes the topic. It fails if a follower has left an ISR, because two replicas cost less than three.
func (s *stream) close() {
	s.counter.close()
	s.check(each(s.System.(trio), []string{s.topic.name}, func(tp topic, p int) error {
		if tp.isr[p] < members {
			return fmt.Errorf("%s-%d has only %d replicas in sync", tp.name, p, tp.isr[p])
		}
		return nil
	}))
	s.drop(s.topic)
}

// whileWriting starts the clients, calls observe when all clusters have records of them, and then stops the clients.
func whileWriting(streams []*stream, observe func(context.Context) error) {
	ctx, stop := context.WithTimeout(streams[0].Context(), patience)
	defer stop()
	tasks, ctx := errgroup.WithContext(ctx)
	for _, s := range streams {
		tasks.Go(func() error { return s.explain(s.client(ctx)) })
	}
	tasks.Go(func() error {
		for _, s := range streams {
			if err := s.awaitFirstRecord(ctx); err != nil {
				return s.explain(err)
			}
		}
		if err := observe(ctx); err != nil {
			return err
		}
		stop()
		return nil
	})
	if err := tasks.Wait(); err != nil {
		streams[0].Fatal(err)
	}
}

// explain adds the side to an error.
func (c *contender) explain(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s on %s: %w", c.workload, c.side, err)
}

func (s *stream) awaitFirstRecord(ctx context.Context) error {
	for {
		records, err := s.counter.count()
		if err != nil || records > s.initial {
			return err
		}
		if err := wait(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("no record has arrived: %w", err)
		}
	}
}

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// measureWindow returns what each cluster does in the same few seconds.
func (w writeLoad) measureWindow(ctx context.Context, streams []*stream) ([]span, error) {
	b := streams[0].Bench
	before, err := readAfter(ctx, amount(b, w.settle, 0), streams)
	if err != nil {
		return nil, err
	}
	after, err := readAfter(ctx, amount(b, writeWindow, shortWindow), streams)
	if err != nil {
		return nil, err
	}
	spans := make([]span, len(streams))
	for i := range spans {
		spans[i] = after[i].since(before[i])
	}
	return spans, nil
}

// readAfter waits, and then reads the counters of all clusters at once.
func readAfter(ctx context.Context, delay time.Duration, streams []*stream) ([]reading, error) {
	if err := wait(ctx, delay); err != nil {
		return nil, err
	}
	readings := make([]reading, len(streams))
	var readers errgroup.Group
	for i, s := range streams {
		readers.Go(func() error {
			records, countErr := s.counter.count()
			r, clockErr := s.readClocks()
			r.records = records
			readings[i] = r
			return s.explain(errors.Join(countErr, clockErr))
		})
	}
	err := readers.Wait()
	return readings, err
}

// measureDisk gives the load to one cluster alone, because the device does not tell whose bytes it writes.
func (w writeLoad) measureDisk(c *contender, plan roundPlan) {
	alone := lineup{c}
	streams := w.open(alone)
	before := c.syncAndReadDisk()
	alone.limit(plan.cores)
	whileWriting(streams, streams[0].awaitDiskRecords)
	alone.limit(uncapped)
	records := streams[0].awaitLastRecord()
	written := c.syncAndReadDisk() - before
	valueBytes := int64(largeValueBytes)
	if w.small {
		valueBytes = smallValueBytes
	}
	c.put(figure{Name: diskRow, Unit: "bytes/byte"}, float64(written)/float64(records*valueBytes))
	streams[0].close()
}

func (s *stream) awaitDiskRecords(ctx context.Context) error {
	deadline := time.Now().Add(amount(s.Bench, diskLimit, 0))
	for {
		if err := wait(ctx, amount(s.Bench, diskWindow, shortWindow)); err != nil {
			return err
		}
		records, err := s.counter.count()
		if err != nil || records-s.initial >= diskRecords || time.Now().After(deadline) {
			return s.explain(err)
		}
	}
}

// syncAndReadDisk syncs first, so that the bytes count which a broker has left to the kernel's writeback.
func (c *contender) syncAndReadDisk() int64 {
	c.check(syncDisk())
	written, err := readDiskBytes()
	c.check(err)
	return written
}

// awaitLastRecord returns how many records a stopped client has written. Its last requests may still be in the sockets.
func (s *stream) awaitLastRecord() int64 {
	var last int64
	pollEvery(s.T, 200*time.Millisecond, patience, "the last records arrive", func() error {
		records, err := s.counter.count()
		s.check(err)
		if records != last {
			last = records
			return errors.New("the topic still grows")
		}
		return nil
	})
	return last - s.initial
}
