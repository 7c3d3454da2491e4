package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/format"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/internal/backupcli"
)

const (
	// parallelLogs bounds the memory too: each log needs one chunk, in its stored and its plain form.
	parallelLogs = 8
	maxOpenFiles = 256
)

var errGaps = errors.New("the backup has gaps")

// transfer reads logs from the backup, several at a time.
type transfer struct {
	repository *backup.Repository
	buffers    sync.Pool

	mu        sync.Mutex
	progress  *cli.Progress
	doneBytes int64
	pacer     restoreplan.Pacer
}

// transferAll calls work with the index of each partition, until a call fails.
func (r *rebuild) transferAll(
	ctx context.Context, title string, parts []*newPartition, work func(context.Context, *transfer, int) error,
) error {
	var total int64
	for _, p := range parts {
		total += p.log.Bytes()
	}
	r.env.Printf("%s %s of records.\n", title, amount.FormatBytes(float64(total)))
	t := &transfer{repository: r.repository, progress: r.env.Progress("bytes", total)}
	t.pacer.BytesPerSecond = r.flags.BytesPerSecond
	defer t.progress.End()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelLogs)
	for i, p := range parts {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := work(ctx, t, i); err != nil {
				return fmt.Errorf("%s: %w", p, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// read passes a partition's entries to use, and returns its gaps.
func (t *transfer) read(ctx context.Context, p *newPartition, use func([]byte) error) ([]*backup.Gap, error) {
	reader, err := p.topic.OpenLog(ctx, t.repository, p.log.Partition, p.log.Start)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	buf, ok := t.buffers.Get().(*backup.Buffer)
	if !ok {
		buf = new(backup.Buffer)
	}
	defer t.buffers.Put(buf)
	var gaps []*backup.Gap
	for {
		reader.ReadAhead(ctx, backup.MaxReadAhead)
		piece, err := reader.Next(ctx, buf)
		if err == io.EOF { // a store's error may wrap the EOF of a connection
			return gaps, nil
		}
		if err != nil {
			return nil, err
		}
		if piece.Gap != nil {
			gaps = append(gaps, piece.Gap)
		}
		if err := use(piece.Entries); err != nil {
			return nil, err
		}
		t.count(ctx, int64(len(piece.Entries)))
	}
}

// count shows the progress, and waits until the rate allows more.
func (t *transfer) count(ctx context.Context, size int64) {
	t.mu.Lock()
	t.doneBytes += size
	t.progress.At(t.doneBytes)
	t.pacer.Charge(time.Now(), size)
	delay := t.pacer.Delay(time.Now())
	t.mu.Unlock()
	if delay > 0 {
		clock.Sleep(ctx, clock.System{}, delay)
	}
}

// surveyGaps makes the gaps of replicated logs a part of the plan. An object that only one node could not read would
// otherwise leave replicas that differ, and that replication takes for equal.
func (r *rebuild) surveyGaps(ctx context.Context) error {
	parts := r.findPartitions(func(p *newPartition) bool { return len(p.replicas) > 1 })
	if !r.AllowGaps || len(parts) == 0 {
		return nil
	}
	err := r.transferAll(ctx, "Checking", parts, func(ctx context.Context, t *transfer, i int) (err error) {
		parts[i].surveyed, err = t.read(ctx, parts[i], func([]byte) error { return nil })
		return err
	})
	for _, p := range parts {
		r.printGaps(p, p.surveyed)
	}
	return err
}

func (r *rebuild) printGaps(p *newPartition, gaps []*backup.Gap) {
	for _, gap := range gaps {
		for _, line := range backupcli.DescribeGap(p.topic.Name, p.log.Partition, gap) {
			r.env.Println(line)
		}
	}
}

// replica is a partition's log on this broker.
type replica struct {
	*newPartition
	dir  string
	end  int64
	gaps []*backup.Gap
}

func (l *replica) path() string {
	return filepath.Join(l.dir, storage.DirName(l.topic.Name, l.log.Partition))
}

// listOwn returns this broker's partitions, the largest first.
func (r *rebuild) listOwn() []*newPartition {
	parts := r.findPartitions(func(p *newPartition) bool { return slices.Contains(p.replicas, r.Node.NodeID) })
	slices.SortStableFunc(parts, func(a, b *newPartition) int { return cmp.Compare(b.log.Bytes(), a.log.Bytes()) })
	return parts
}

// writeLogs leaves this broker's replicas as a clean shutdown would.
func (r *rebuild) writeLogs(ctx context.Context, finished *finishedLogs) error {
	parts := slices.DeleteFunc(r.listOwn(), func(p *newPartition) bool { return finished.kept[p] != nil })
	dirs, err := measureDirs(r.FS, r.Node.LogDirs)
	if err != nil {
		return err
	}
	replicas, err := chooseDirs(dirs, r.listOwn(), finished.kept)
	if err != nil {
		return err
	}
	settings := config.NewEffective(r.Static, r.settings[clusterResource()], nil)
	shared := storage.Options{
		FS: r.FS, Clock: clock.System{}, Producer: producer.ConfigOf(settings),
		Files: storage.NewFileLimiter(maxOpenFiles), Buffers: segment.NewBuffers(),
	}
	err = r.transferAll(ctx, "Writing", parts, func(ctx context.Context, t *transfer, i int) error {
		w, err := openLogWriter(shared, settings, replicas[i], r.point.Time)
		if err != nil {
			return err
		}
		defer w.log.Abandon()
		if replicas[i].gaps, err = t.read(ctx, parts[i], w.copyEntries); err != nil {
			return err
		}
		if err := w.finish(); err != nil {
			return err
		}
		return finished.add(replicas[i])
	})
	if err != nil {
		return err
	}
	if err := r.checkGaps(replicas); err != nil {
		return err
	}
	replicas = slices.AppendSeq(replicas, maps.Values(finished.kept))
	for _, dir := range r.Node.LogDirs {
		if err := r.writeCheckpoints(dir, replicas); err != nil {
			return err
		}
	}
	if err := format.WritePlan(r.FS, r.Node.MetadataDir, r.origin); err != nil {
		return err
	}
	return errors.Join(vfs.IgnoreMissing(r.FS.Remove(finished.path)), r.FS.SyncDir(r.Node.MetadataDir))
}

// checkGaps prints the gaps that the plan does not have, and accepts them only in a sole replica.
func (r *rebuild) checkGaps(replicas []*replica) error {
	isSame := func(a, b *backup.Gap) bool { return a.From == b.From && a.To == b.To }
	var err error
	for _, l := range replicas {
		if slices.EqualFunc(l.gaps, l.surveyed, isSame) {
			continue
		}
		r.printGaps(l.newPartition, l.gaps)
		if !r.AllowGaps {
			err = errGaps
		} else if len(l.replicas) > 1 {
			err = fmt.Errorf("the objects of %s changed during the restore; stop weir backup, which may expire them", l)
		}
	}
	return err
}

func (r *rebuild) writeCheckpoints(dir string, replicas []*replica) error {
	starts := checkpoint.Offsets{}
	ends := checkpoint.Offsets{}
	for _, l := range replicas {
		if l.dir == dir {
			name := checkpoint.TopicPartition{Topic: l.topic.Name, Partition: l.log.Partition}
			starts[name] = l.log.Start
			ends[name] = l.end
		}
	}
	complete := checkpoint.CleanShutdown{BrokerEpoch: meaning.CompleteLogsEpoch}
	return errors.Join(
		checkpoint.WriteOffsets(r.FS, filepath.Join(dir, checkpoint.LogStartFile), starts),
		checkpoint.WriteOffsets(r.FS, filepath.Join(dir, checkpoint.RecoveryPointFile), ends),
		checkpoint.WriteOffsets(r.FS, filepath.Join(dir, checkpoint.HighWatermarkFile), ends),
		checkpoint.WriteCleanShutdown(r.FS, filepath.Join(dir, checkpoint.CleanShutdownFile), complete))
}
