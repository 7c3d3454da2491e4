package badapps

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"weir/internal/common/protocol/batch"
)

const megabyte = 1_000_000

// fill writes so many records of a megabyte to each partition.
func (a *application) fill(tp topic, records int) {
	a.Helper()
	large := buildBatch(batch.NewOptions(), megabyte)
	written := make([]int, len(tp.leaders))
	a.repeat(len(tp.leaders), func(p *process, partition int) error {
		if written[partition] == records {
			return errDone
		}
		written[partition]++
		return p.produceTo(tp, partition, large)
	})
}

// fillDisks writes at full speed until the disks are nine tenths full, and then 0.3 % of a disk each second.
// For a disk of 1 TB that would be 3 GB/s. It goes on writing after it is refused.
func fillDisks(a *application) {
	debug := a.cluster.createTopic(a.T, "debug", nodeCount)
	large := buildBatch(batch.NewOptions(), megabyte)
	small := buildBatch(batch.NewOptions(), megabyte/10)
	l := leak{refusal: kerr.KafkaStorageError}
	a.repeat(nodeCount, func(p *process, partition int) error {
		records := large
		if a.cluster.findLeastFreeBytes(a.T) < diskBytes/10 {
			records = small
			sleep(a.Context(), 100*time.Millisecond)
		}
		err := p.produceTo(debug, partition, records)
		if errors.Is(err, l.refusal) && !strings.Contains(err.Error(), debug.name) {
			return fmt.Errorf("the refusal does not name the topic: %v", err)
		}
		return l.note(debug.leaders[partition], err, 50)
	})
	a.Logf("refused with %d MiB free", a.cluster.findLeastFreeBytes(a.T)>>20)
	a.checkHarm("refuses the writes to", debug.name)

	a.operate("topic", "trim", debug.name, "--before", "1s", "--yes")
	p := a.newProcess(1)
	defer p.close()
	for partition := range debug.leaders {
		a.cluster.await(a.T, "writes after the trim", func() error { return p.produceTo(debug, partition, small) })
	}
	a.operate("topic", "delete", debug.name, "--yes")
}

// replayTopic reads a topic from its start again and again, at first from outside the page cache.
func replayTopic(a *application) {
	const consumers, recordsInPartition = 12, 80
	history := a.cluster.createTopic(a.T, "history", nodeCount)
	a.fill(history, recordsInPartition)
	a.evictFromPageCache(history)

	var read atomic.Int64
	var offsets [consumers]int64
	end := time.Now().Add(loadTime)
	a.repeat(consumers, func(p *process, consumer int) error {
		if offsets[consumer] >= recordsInPartition && time.Now().After(end) {
			return errDone
		}
		partition := consumer % nodeCount
		req := newFetch(history.name, partition, offsets[consumer]%recordsInPartition, 1<<20)
		res, err := ask[*kmsg.FetchResponse](p, history.leaders[partition], req)
		if err != nil {
			return err
		}
		row := res.Topics[0].Partitions[0]
		if len(row.RecordBatches) < megabyte {
			return fmt.Errorf("a fetch returns %d bytes, and the error code %d", len(row.RecordBatches), row.ErrorCode)
		}
		offsets[consumer]++
		read.Add(1)
		return nil
	})
	a.Logf("%d MB were read", read.Load())
	a.operate("topic", "delete", history.name, "--yes")
}

func (a *application) evictFromPageCache(tp topic) {
	for _, v := range a.cluster.volumes {
		v.WriteBack(a)
		segments, err := filepath.Glob(filepath.Join(v.Path, "data", tp.name+"-*", "*.log"))
		if err != nil || len(segments) == 0 {
			a.Fatalf("%s has no segments in %s: %v", tp.name, v.Path, err)
		}
		for _, segment := range segments {
			f, err := os.Open(segment)
			must(a.T, err)
			err = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
			must(a.T, errors.Join(err, f.Close()))
		}
	}
}

// stopReading sends 100 large fetches to each node, and reads no response.
func stopReading(a *application) {
	const consumers, queueLimit = 100 * nodeCount, 512 << 10
	images := a.cluster.createTopic(a.T, "images", nodeCount)
	a.fill(images, 10)
	for i := range consumers {
		p := a.newProcess(1)
		defer p.close()
		partition := i % nodeCount
		must(a.T, p.send(images.leaders[partition], newFetch(images.name, partition, 0, 10*megabyte)))
	}
	sleep(a.Context(), loadTime)
	a.bystander.awaitProgress(a.T)

	// The kernel's send queues do not count against ulimit, but a container is charged for them.
	proc, err := procfs.NewDefaultFS()
	must(a.T, err)
	sockets, err := proc.NetTCP() //nolint:staticcheck // its replacement is another library, for one reading
	must(a.T, err)
	var stuck, queued uint64
	for _, s := range sockets {
		if s.RemAddr.Equal(a.newProcess(1).address) && s.TxQueue > 0 {
			stuck++
			queued += s.TxQueue
		}
	}
	a.Logf("%d stuck consumers hold %d MiB in send queues", stuck, queued>>20)
	if stuck != consumers || queued > consumers*queueLimit {
		a.Errorf("want %d that hold at most %d MiB", consumers, consumers*queueLimit>>20)
	}
	a.operate("topic", "delete", images.name, "--yes")
}

// produceLargeRequests lets 400 producers send a megabyte each at once, which is twice the budget of every node.
func produceLargeRequests(a *application) {
	const producers = 400
	uploads := a.cluster.createTopic(a.T, "uploads", 12)
	large := buildBatch(batch.NewOptions(), megabyte)
	var connecting atomic.Int64
	connecting.Store(producers)
	connected := make(chan struct{})
	a.repeat(producers, func(p *process, producer int) error {
		err := p.logIn(uploads.leaders[producer%len(uploads.leaders)])
		if connecting.Add(-1) == 0 {
			close(connected)
		}
		if err != nil {
			return err
		}
		<-connected
		if err := p.produceTo(uploads, producer, large); err != nil {
			return err
		}
		return errDone
	})
	a.Logf("%d producers have written a megabyte each", producers)
	a.operate("topic", "delete", uploads.name, "--yes")
}

func produceCompressedZeros(a *application) {
	const rawBytes = 64 * megabyte
	zeros := a.cluster.createTopic(a.T, "zeros", nodeCount)
	o := batch.NewOptions()
	o.Codec = batch.Zstd
	records := buildBatch(o, rawBytes)
	var batches atomic.Int64
	a.repeatFor(loadTime, 24, func(p *process, producer int) error {
		batches.Add(1)
		return p.produceTo(zeros, producer, records)
	})
	ratio := rawBytes / len(records)
	a.Logf("%d batches of %d MB were accepted, compressed %d:1", batches.Load(), rawBytes/megabyte, ratio)
	if ratio < 5000 {
		a.Error("that compression is not extreme")
	}
	a.operate("topic", "delete", zeros.name, "--yes")
}
