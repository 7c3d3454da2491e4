package applications

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	inputTopic   = "input"
	feedInterval = 250 * time.Millisecond
)

// feed writes the numbers 1, 2, … to the input topic and to the source file.
type feed struct {
	client *kgo.Client
	last   atomic.Int64
	stop   func()
}

func (r *rig) startFeed() {
	file, err := os.Create(r.sourceFile())
	r.check(err)
	f := &feed{client: r.newClient(kgo.DefaultProduceTopic(inputTopic), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))}
	report := func(_ *kgo.Record, err error) {
		if err != nil && r.Context().Err() == nil {
			r.Errorf("cannot write the input: %v", err)
		}
	}
	ctx, cancel := context.WithCancel(r.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			number := strconv.FormatInt(f.last.Add(1), 10)
			f.client.Produce(r.Context(), kgo.KeyStringRecord(number, number), report)
			_, err := fmt.Fprintln(file, number)
			report(nil, err)
			time.Sleep(feedInterval) // a low, steady rate
		}
		report(nil, file.Close())
	})
	f.stop = func() {
		cancel()
		running.Wait()
	}
	r.Cleanup(f.stop)
	r.feed = f
}

// count returns how many numbers have been written, or are being written.
func (f *feed) count() int { return int(f.last.Load()) }
