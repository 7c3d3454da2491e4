package api

import (
	"context"
	"runtime"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"weir/internal/node/metadata/image"
)

const (
	// minPacedRows is the size from which a response costs more than reading its request and sending it.
	minPacedRows = 256
	// rowsPerRound takes a core about 10 ms.
	rowsPerRound = 128 << 10
	// rowsPerTopic is the cost of a topic, in partitions.
	rowsPerTopic = 4
)

// pacer keeps a rush of large responses out of the scheduler's queue. Go runs goroutines in order of arrival, so the
// node's heartbeats would wait for the whole rush, and the controller would fence it. The zero value is ready.
type pacer struct {
	once   sync.Once
	rows   int64 // of one round
	queued *semaphore.Weighted
}

// wait returns when the caller may build a response of that many rows. Only one round's rows are runnable at a time,
// and each caller first lets the other runnable goroutines go ahead. The caller holds nothing afterwards.
// In the simulation one task runs at a time, so none waits here.
func (p *pacer) wait(rows int64) {
	p.once.Do(func() {
		p.rows = rowsPerRound * int64(runtime.GOMAXPROCS(0))
		p.queued = semaphore.NewWeighted(p.rows)
	})
	rows = min(rows, p.rows)
	_ = p.queued.Acquire(context.Background(), rows) // it fails only when its context ends
	//nolint:forbidigo // no result depends on the order, only the latency of other requests
	runtime.Gosched()
	p.queued.Release(rows)
}

// countRows estimates the cost of the response to a request.
func countRows(img *image.Image, req *kmsg.MetadataRequest) int64 {
	if wantsAll(req) {
		return int64(img.NumPartitions() + rowsPerTopic*img.NumTopics())
	}
	rows := rowsPerTopic * len(req.Topics)
	for t := range topicsOf(img, req) {
		rows += t.NumPartitions()
	}
	return int64(rows)
}
