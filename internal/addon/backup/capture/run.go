// Package capture adds one point to a backup, as a client of a running cluster. It waits only through its clock.
//
// A run copies the bulk of the new records, takes a cut across groups and partitions, and copies the rest up to it.
//
//	run.go           the steps of a run
//	retry.go         retries, and when to give up
//	topics.go        which topics exist, and their leaders
//	partition.go     where a partition begins and ends, and when it is copied afresh
//	renew.go         keeps a copy from ageing
//	cut.go           the order of reads that lets a restored application skip nothing
//	groups.go        the groups' offsets
//	transactions.go  waits for the markers of decided transactions
//	copy.go          divides the partitions among a fixed number of fetchers
//	fetcher.go       overlaps fetches with writes
//	receive.go       decides what to store of a response
//	configs.go       the configs of topics and other resources
//	restoring.go     finds the topics that a restore is still filling
//	access.go        ACLs and quotas, and the credentials that no client can read
//	point.go         assembles the result
//	expiry.go        asks the cluster what expiry must keep
package capture

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"sync"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
)

// Options configure a run.
type Options struct {
	Client     *source.Client
	Repository *backup.Repository
	Clock      clock.Clock

	// Topics selects topics, or all if it is nil. Exclude and Recopy match none if they are nil.
	Topics, Exclude, Recopy *regexp.Regexp
	// BytesPerSecond limits the fetches, unless it is 0.
	BytesPerSecond int64
	// Keep is how long points are kept, and about how long new ones may repeat removed records. 0 means for ever.
	Keep time.Duration
	// PostponeRenewal is for the run after a RenewalError. The copies that are due then wait for another Keep.
	PostponeRenewal bool
	// Timeout is how long something may be unavailable before it is a fault. The default is a minute.
	Timeout time.Duration
	// FetchBytes is the size of a fetch, and so of a chunk. The default is backup.ChunkBytes.
	FetchBytes int32
	// ReadUsers returns the cluster's SCRAM credentials. It may be nil.
	ReadUsers func(ctx context.Context, clusterID string) ([]backup.User, error)
	// OnProgress receives the bytes stored so far, one call at a time. It may be nil.
	OnProgress func(bytes int64)
}

// Result describes a run that has written its point.
type Result struct {
	Point       *backup.Point
	CopiedBytes int64
	// Dropped names the topics that the previous point had and this one lacks, even if another took the name.
	Dropped []string
	// Notes are sentences about the run, such as why partitions were copied afresh.
	Notes []string
	// RecopyPending is set if a partition that Options.Recopy matches has kept its old copy.
	RecopyPending bool
	// MayHideTopics is set if ACLs may keep the client from seeing all topics.
	MayHideTopics bool
}

type run struct {
	Options
	writer   *backup.Writer
	previous *backup.Point // empty for the first run
	point    backup.Point
	// abort ends the run with an error that no retry fixes, such as one of the store.
	abort context.CancelCauseFunc

	topics map[string]*topic
	// coordinators are the leader epochs of the offsets topic, with -1 for a partition whose leader is uncertain.
	coordinators []int32
	// txnCoordinators are those of the transactions' topic.
	txnCoordinators       []int32
	txnCoordinatorMovedAt time.Time

	refreshes   int
	hasTimedOut bool

	fetchers   []*fetcher
	writeSlots chan struct{}
	// defersRate lets the current fetches get ahead of the rate, by at most maxBurst.
	defersRate bool

	omissions, notes remarks
	mayHideTopics    bool
	denied           remarks // what the point lacks because the client may not describe it

	mu          sync.Mutex
	copiedBytes int64
	paidUntil   time.Time // when the rate has covered all fetches so far
}

// Run writes one point. The caller holds the backup's lock.
func Run(ctx context.Context, o Options) (*Result, error) {
	o.Timeout = cmp.Or(o.Timeout, time.Minute)
	o.FetchBytes = cmp.Or(o.FetchBytes, backup.ChunkBytes)
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	r := &run{Options: o, abort: abort, topics: map[string]*topic{}}
	r.createFetchers()
	defer r.closeFetchers()
	result, err := r.capture(ctx)
	if err == nil {
		return result, nil
	}
	err = cmp.Or(context.Cause(ctx), err)
	if errors.Is(err, backup.ErrNotStored) {
		return nil, r.addRenewals(err)
	}
	return nil, err
}

func (r *run) capture(ctx context.Context) (*Result, error) {
	if err := r.begin(ctx); err != nil {
		return nil, err
	}
	r.writer.SealBytes = int64(r.FetchBytes) / 3 // so many runs leave at most three times the chunks of one
	if r.BytesPerSecond > 0 {
		r.FetchBytes = int32(min(int64(r.FetchBytes), r.BytesPerSecond))
	}
	r.catchUp(ctx)
	r.readSettings(ctx)
	r.readAccess(ctx)
	c := r.findCut(ctx)
	// Each step above returns early once the run is aborted.
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	result := r.assemble(c)
	if err := r.writer.Commit(ctx, result.Point); err != nil {
		return nil, err
	}
	clock.Sleep(ctx, r.Clock, r.paidUntil.Sub(r.Clock.Now())) // makes up for a burst
	return result, nil
}

func (r *run) begin(ctx context.Context) error {
	// A mistyped address should not take a minute to show.
	err := r.retryFor(ctx, r.Timeout/6, func() error {
		_, err := r.Client.Metadata(ctx, nil)
		if err != nil && source.Lasting(err) {
			r.abort(err)
		}
		return err
	})
	if err != nil {
		return err
	}
	r.writer, err = r.Repository.Begin(ctx, r.Client.ClusterID())
	if err != nil {
		return err
	}
	if r.writer.Damage != nil {
		r.notes.add("Everything was copied afresh, because "+r.writer.Damage.Error(), "")
	}
	r.previous = cmp.Or(r.writer.Previous, new(backup.Point))
	for _, t := range r.previous.Topics {
		if r.selects(t.Name) {
			r.topics[t.Name] = continueTopic(t)
		}
	}
	if r.ReadUsers != nil {
		r.point.Users, err = r.ReadUsers(ctx, r.Client.ClusterID())
	}
	return err
}

// catchUp copies the partitions that are far behind. The others wait for the cut, so that they get only one chunk.
func (r *run) catchUp(ctx context.Context) {
	r.refresh(ctx)
	r.readTopicConfigs(ctx)
	parts := r.listPartitions()
	for _, p := range parts {
		if p.previous != nil && matches(r.Recopy, p.topic.Name) {
			r.restart(p, "--recopy selects them")
			p.log = backup.Log{Partition: p.index} // its start is not known yet
		}
	}
	r.readStarts(ctx, parts)
	r.restartBroken(ctx, parts)
	r.measureCompacted(ctx, parts)
	r.readEnds(ctx, parts)
	r.renew(ctx, parts)
	r.chooseCompared(parts)
	parts = keep(parts, func(p *partition) bool { return p.isRenewed || p.estimateBytes() >= int64(r.FetchBytes) })
	if len(parts) == 0 {
		return
	}
	r.copyRecords(ctx, parts)
	for _, p := range parts {
		if p.isRenewed && p.fault != nil {
			r.postponeRenewal(p, explain(p.fault))
		}
	}
	for _, t := range r.topics {
		t.hasConfigs = false // hours may have passed
	}
}

func (o *Options) selects(name string) bool {
	if mirror.IsInternal(name) || matches(o.Exclude, name) {
		return false
	}
	return o.Topics == nil || o.Topics.MatchString(name) || name == config.RegistryTopic
}

func matches(re *regexp.Regexp, name string) bool { return re != nil && re.MatchString(name) }
