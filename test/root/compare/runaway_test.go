package compare

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"weir/test/harness/clientlib"
)

// runaway is a second producer of each library. It writes to the topic that fills the disks.
const runaway role = "runaway"

// fillDisks lets one topic grow until it is refused, or the brokers end. All other clients are bystanders.
// The operator then makes room, starts what has stopped, and trims the topic.
func fillDisks(r *run, _ event, hold func()) {
	topic := r.load.prefix + "debug"
	replicas := r.listIDs(leader, follower, controller)
	r.createTopics(describeTopic(topic, nil, replicas, replicas))
	r.awaitKnownEverywhere(topic)
	release := setSpaceAside(r)
	for _, l := range clientlib.Libraries {
		r.load.addFeed(feed{writer: client{l, runaway}, partition: partition{topic, 0}})
	}
	r.load.awaitProgress()

	bulk := partition{topic, 1}
	stop := floodUntilRefused(r, bulk)
	hold()
	stop()
	release()
	for _, n := range r.Nodes {
		if !n.Running() {
			n.Launch(r.t)
		}
	}
	for _, n := range r.Nodes {
		n.WaitReady(r.t)
	}
	r.do("trim the topic", func(ctx context.Context) error {
		var all kadm.Offsets
		all.AddOffset(bulk.Topic, bulk.Index, -1, -1)
		responses, err := r.admin.DeleteRecords(ctx, all)
		return errors.Join(err, responses.Error())
	})
}

// setSpaceAside takes two fifths of each disk, so that the logs will hold most of it.
func setSpaceAside(r *run) (release func()) {
	var paths []string
	for _, volume := range r.volumes {
		f, err := os.Create(filepath.Join(volume.Path, "spare"))
		failOn(r.t, err)
		failOn(r.t, errors.Join(unix.Fallocate(int(f.Fd()), 0, 0, volume.Available(r.t)*2/5), f.Close()))
		paths = append(paths, f.Name())
	}
	return func() {
		for _, path := range paths {
			failOn(r.t, os.Remove(path))
		}
	}
}

// floodUntilRefused returns when a nearly full disk refuses even a tiny record. The writer goes on trying.
// Its records shrink after each failure, or the bystanders could live on the space that a large one does not fit into.
func floodUntilRefused(r *run, p partition) (stop func()) {
	const largest, smallest, lastBytes = 500_000, 50, 150_000_000
	writer := r.Client(r.t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.MetadataMinAge(pollInterval),
		kgo.RecordRetries(1), kgo.RecordDeliveryTimeout(time.Second))
	ctx, cancel := context.WithCancel(r.t.Context())
	refused := make(chan struct{})
	noteRefusal := sync.OnceFunc(func() { close(refused) })
	volume := r.volumes[r.ids[leader]]
	var writing sync.WaitGroup
	writing.Go(func() {
		key := make([]byte, largest)
		for size := largest; ctx.Err() == nil; {
			// The value is the index of no record in the trace.
			rec := &kgo.Record{Topic: p.Topic, Partition: p.Index, Key: key[:size], Value: []byte("-1")}
			err := writer.ProduceSync(ctx, rec).FirstErr()
			if volume.Available(r.t) > lastBytes {
				continue
			}
			switch {
			case err == nil:
				size = min(2*size, largest)
			case size > smallest:
				size = max(size/10, smallest)
			default:
				noteRefusal()
			}
			time.Sleep(50 * time.Millisecond) // a real disk's last percent lasts seconds at least
		}
	})
	stop = func() {
		cancel()
		writer.Close()
		writing.Wait()
	}
	r.t.Cleanup(stop)
	select {
	case <-refused:
	case <-time.After(5 * adminTimeout):
		r.t.Fatal("the disks did not fill")
	}
	return stop
}
