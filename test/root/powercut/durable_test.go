package powercut

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/loopfs"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

// TestDurableWrites cuts the power under load, and lets each program recover the logs after Weir's replay.
func TestDurableWrites(t *testing.T) {
	for _, c := range []struct {
		recoverer string
		kind      loopfs.Kind
		nodes     int
	}{{"weir", loopfs.Ext4, 3}, {"weir", loopfs.XFS, 3}, {"weir", loopfs.XFS, 1}, {"kafka", loopfs.Ext4, 1}, {"release", loopfs.Ext4, 1}} {
		t.Run(fmt.Sprint(c.recoverer, "-", c.kind, "-", c.nodes), func(t *testing.T) {
			r := newRigOn(t, c.nodes, c.kind)
			for _, n := range r.cluster.Nodes {
				n.SetProp(t, "log.flush.offset.checkpoint.interval.ms", "100")
			}
			r.start()
			streams := r.newStreams()
			r.cutPowerUnder(streams)
			switch c.recoverer {
			case "kafka":
				r.runAs(testnode.Apache, "")
			case "release":
				r.runAs(testnode.Ours, released.Binary(t))
			default:
				r.start()
			}
			for _, s := range streams {
				s.verify(s.acked.Load())
			}
		})
	}
}

// stream writes the numbers from 0 on, one at a time.
type stream struct {
	topic  string // empty for offset commits
	write  func(ctx context.Context, number int64) error
	verify func(acked int64)
	client *kgo.Client
	acked  atomic.Int64
}

func (r *rig) newStreams() []*stream {
	streams := []*stream{r.newTransactionStream(), r.newOffsetStream("transactions")}
	for i := range 6 {
		var opts []kgo.Opt
		if i%2 == 1 {
			opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		}
		streams = append(streams, r.newRecordStream(fmt.Sprint("records", i), opts...))
	}
	return streams
}

func (r *rig) newRecordStream(topic string, opts ...kgo.Opt) *stream {
	// Every replica must acknowledge, and a full index rolls the segment after some twenty batches.
	r.create(map[string]*string{
		"min.insync.replicas": new(strconv.Itoa(len(r.volumes))), "index.interval.bytes": new("1"), "segment.index.bytes": new("300"),
	}, topic)
	s := &stream{topic: topic, client: r.connect(append(opts, kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0))...)}
	s.write = func(ctx context.Context, number int64) error {
		return s.client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(number))).FirstErr()
	}
	s.verify = func(acked int64) { r.expectNumbers(topic, acked) }
	return s
}

// newTransactionStream aborts a transaction before each that it commits, so that recovery has to rebuild their index.
func (r *rig) newTransactionStream() *stream {
	s := r.newRecordStream("transactions", kgo.TransactionalID("transactions"))
	produce := s.write
	transact := func(ctx context.Context, number int64, end kgo.TransactionEndTry) error {
		if err := s.client.BeginTransaction(); err != nil {
			return err
		}
		if err := produce(ctx, number); err != nil {
			return err
		}
		return s.client.EndTransaction(ctx, end)
	}
	s.write = func(ctx context.Context, number int64) error {
		if err := transact(ctx, -1, kgo.TryAbort); err != nil {
			return err
		}
		return transact(ctx, number, kgo.TryCommit)
	}
	return s
}

func (r *rig) newOffsetStream(topic string) *stream {
	s := &stream{client: r.connect()}
	s.write = func(ctx context.Context, number int64) error {
		var offsets kadm.Offsets // the number is in the metadata, because an offset beyond the log's end may be lowered
		offsets.Add(kadm.Offset{Topic: topic, LeaderEpoch: -1, Metadata: fmt.Sprint(number)})
		return kadm.NewClient(s.client).CommitAllOffsets(ctx, topic, offsets)
	}
	s.verify = func(acked int64) {
		offsets, err := r.admin.FetchOffsets(r.newContext(), topic)
		r.check(errors.Join(err, offsets.Error()))
		if got := offsets[topic][0].Metadata; got != fmt.Sprint(acked-1) && got != fmt.Sprint(acked) {
			r.Fatalf("the group has commit %q, but %d was acknowledged", got, acked-1)
		}
	}
	return s
}

// cutPowerUnder cuts the power while the streams write, replays the journals, and leaves the nodes down.
func (r *rig) cutPowerUnder(streams []*stream) {
	ctx, cancel := context.WithCancel(r.newContext())
	var cutting atomic.Bool
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	for _, s := range streams {
		context.AfterFunc(ctx, s.client.Close) // an idempotent write outlasts its context
		writers.Go(func() {
			for ; ; s.acked.Add(1) {
				if err := s.write(ctx, s.acked.Load()); err != nil {
					if !cutting.Load() {
						r.Errorf("stream %q fails before the cut, after %d writes: %v", s.topic, s.acked.Load(), err)
					}
					return
				}
			}
		})
	}
	for _, s := range streams {
		testnode.Until(r, timeout, "writes to "+s.topic, func() error {
			if acked := s.acked.Load(); acked < 15 {
				return fmt.Errorf("%d are acknowledged", acked)
			}
			return nil
		})
	}
	cutting.Store(true)
	r.cutAllPower()
	cancel()
	writers.Wait()
	for _, n := range r.cluster.Nodes {
		r.replayAlone(n)
	}
	for _, s := range streams {
		if s.topic != "" {
			r.expectOnEveryDisk(s.topic, s.acked.Load())
		}
	}
}

// cutAllPower drops all that is not synced, and leaves the nodes down.
func (r *rig) cutAllPower() {
	// On XFS the nodes run on, so a response that does not wait for its fsync still gets out. On ext4 they must not: an fsync that
	// overlaps the shutdown can succeed although its data is dropped, whereas in a real power cut it never returns.
	for _, n := range r.cluster.Nodes {
		if r.kind == loopfs.Ext4 && n.Running() {
			n.Pause(r)
		}
	}
	for _, v := range r.volumes {
		v.LosePower(r)
	}
	for i, n := range r.cluster.Nodes {
		if n.Running() { // it may end by itself at any moment, as its only disk has failed
			if err := syscall.Kill(n.PID(), syscall.SIGKILL); !errors.Is(err, syscall.ESRCH) {
				r.check(err)
			}
		}
		<-n.Gone()
		r.volumes[i].Remount(r)
	}
}

// expectOnEveryDisk reads the files, because after a restart the other replicas would make up for one that has lost records.
func (r *rig) expectOnEveryDisk(topic string, acked int64) {
	for _, n := range r.cluster.Nodes {
		segments, err := filepath.Glob(filepath.Join(n.LogDirs[0], topic+"-0", "*.log"))
		r.check(err)
		var stored int64
		for _, path := range segments {
			for b, rest, err := batch.NextEntry(r.readFile(path)); err == nil && b.CheckCRC(); b, rest, err = batch.NextEntry(rest) {
				stored++
			}
		}
		if stored < acked {
			r.Fatalf("%s has %d batches of %s, but %d were acknowledged", n.LogDirs[0], stored, topic, acked)
		}
	}
}

// expectNumbers fails unless the committed records begin with the numbers below count.
func (r *rig) expectNumbers(topic string, count int64) {
	client := r.connect(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	for ctx, next := r.newContext(), int64(0); next < count; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			r.Fatalf("%s has %d of %d acknowledged records: %v", topic, next, count, err)
		}
		for _, record := range fetches.Records() {
			if next < count && string(record.Value) != fmt.Sprint(next) {
				r.Fatalf("%s has %q in place of %d", topic, record.Value, next)
			}
			next++
		}
	}
}
