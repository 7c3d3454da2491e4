package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	repo "weir/internal/addon/backup"
	"weir/internal/addon/backup/capture"
	"weir/internal/addon/mirror/source"
	"weir/internal/addon/mirror/source/connect"
	"weir/internal/common/base/clock"
)

const (
	// backupsEvery is prime, so that every kind of run sometimes has backups.
	backupsEvery     = 11
	backupsRemainder = 4
	// backupHost is the id of the backup's machine in lanes.
	backupHost = -900
	keepPoints = 300 * time.Millisecond
)

// backupJob runs weir backup again and again, each time as a new process.
type backupJob struct {
	w      *World
	host   *node // has no disk and no broker
	bucket *bucket
	points *pointChecker

	lastErr   error
	isIdle    bool        // the cluster has recovered, and its clients are done
	lastPoint *repo.Point // the first complete one of the idle cluster
}

func newBackupJob(w *World) *backupJob {
	host := &node{w: w, id: backupHost, logger: w.logger.With("node", "backup"), wall: &clock.Skewed{Clock: w.clock}}
	host.tasks.idle = &w.idle
	b := newBucket(w, oneOf(w.random(), 0, 2, 6), oneOf(w.random(), 1, 4))
	return &backupJob{w: w, host: host, bucket: b, points: newPointChecker(w, b)}
}

func (j *backupJob) start() {
	w, host := j.w, j.host
	run := host.run
	isLast := j.isIdle
	host.up = true
	host.clock = &processClock{tasks: &host.tasks, n: host, run: run}
	host.tasks.Go(func() {
		point, err := j.backUp(context.Background())
		if err == nil && isLast {
			j.lastPoint = point
		}
		w.after(0, func() { j.end(run, err) })
	})
	// A request to the store may hang, so each process is killed at some time.
	lifetime := recoveryTimeout / 4
	if !w.healed {
		lifetime = w.between(20, oneOf(w.random(), 400, 1500, 1500))
	}
	w.after(lifetime, func() { j.end(run, errKilled) })
}

// backUp is the main function of a process.
func (j *backupJob) backUp(ctx context.Context) (*repo.Point, error) {
	w, host := j.w, j.host
	dial, err := connect.NewDialer(nil, connect.Options{Dial: host.dial, Clock: host.clock, Logger: host.logger})
	if err != nil {
		return nil, err
	}
	o := source.Options{Dial: dial, Timeout: patientMs * time.Millisecond, Clock: host.clock}
	for _, n := range w.nodes {
		o.Bootstrap = append(o.Bootstrap, fmt.Sprintf("%s:%d", w.host(n.id), brokerPort))
	}
	cluster := source.New(o)
	defer cluster.Close()
	repository := repo.New(repo.Options{
		Store: storeLink{host, j.bucket}, Clock: host.clock, Patience: oneOf(w.random(), 0, time.Second),
	})
	options := capture.Options{
		Client: cluster, Repository: repository, Clock: host.clock, Keep: keepPoints,
		Timeout: w.between(50, 600), FetchBytes: oneOf[int32](w.random(), 300, 2000, 1<<16),
	}
	result, err := capture.Run(ctx, options)
	if errors.Is(err, repo.ErrNotStored) {
		return nil, errors.Join(err, j.freeSpace(ctx, options))
	}
	if err != nil {
		return nil, err
	}
	point := result.Point
	host.logger.Info("- point written", "point", point.Number, "notes", result.Notes, "omissions", point.Omissions)
	j.points.checkAll()
	rule, err := capture.PrepareRetention(ctx, options, false)
	if err == nil {
		_, err = repository.Expire(ctx, point, rule)
	}
	for _, fault := range point.Faults {
		err = errors.Join(err, errors.New(fault))
	}
	return point, err
}

// freeSpace is the expiry after a run that could not store an object.
func (j *backupJob) freeSpace(ctx context.Context, o capture.Options) error {
	writer, err := o.Repository.Begin(ctx, o.Client.ClusterID())
	if err != nil {
		return err
	}
	rule, err := capture.PrepareRetention(ctx, o, true)
	if err != nil || rule.Wanted == nil {
		return err
	}
	// Here a request can arrive several runs late, so a point with a deleted topic may still be on its way.
	for _, t := range j.w.check.parts {
		rule.Wanted[t.id.Topic] = true
	}
	j.points.checkAll()
	_, err = o.Repository.Expire(ctx, cmp.Or(writer.Previous, new(repo.Point)), rule)
	return err
}

// end kills a process unless it has ended, checks what it has left, and plans the next.
func (j *backupJob) end(run int, err error) {
	w := j.w
	if run != j.host.run {
		return
	}
	j.kill()
	j.host.logger.Info("- backup ended", "err", err)
	j.lastErr = err
	if errors.Is(err, errKilled) {
		w.count.KilledBackups++
	}
	j.points.checkAll()
	if j.lastPoint == nil {
		w.after(w.between(0, oneOf(w.random(), 20, 300)), j.start)
	}
}

func (j *backupJob) kill() {
	j.host.up = false
	j.host.run++
	j.host.tasks.kill()
}

// finishBackups requires a complete point that has all records of the idle cluster.
func (w *World) finishBackups() {
	j := w.backupJob
	if j == nil {
		return
	}
	j.isIdle = true
	began := w.clock.Now()
	w.run(began.Add(recoveryTimeout), func() bool { return j.lastPoint != nil && !j.host.up })
	if j.lastPoint == nil {
		w.fail("no complete point after %v without faults: %v", recoveryTimeout, j.lastErr)
		return
	}
	if err := j.points.checkCurrent(j.lastPoint, true); err != nil {
		w.fail("the last point: %v", err)
	}
}
