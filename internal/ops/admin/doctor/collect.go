package doctor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// reader fills a Cluster. What a cluster refuses to tell is noted there, and the rest is examined all the same.
type reader struct {
	*client.Client
	*Cluster
}

// How long answers are waited for. A broken cluster is what the doctor is for, so it must not wait as a client would.
const (
	probeTimeout  = 3 * time.Second  // for a sign of life of a broker
	quorumTimeout = 5 * time.Second  // longer than an election takes
	readTimeout   = 20 * time.Second // for one part of the examination
)

// Collect reads what the checks need.
func Collect(ctx context.Context, c *client.Client, o Options) (*Cluster, error) {
	r := &reader{c, &Cluster{ConnectFlags: o.ConnectFlags, Now: time.Now(), AllPartitions: true}}
	r.withinRights = c.Rights() != nil
	r.seeksSlowBrokers = !o.SkipSlowBrokers
	status := func(what string) {
		if o.Status != nil {
			o.Status("examining " + what + " …")
		}
	}
	if o.Controllers {
		return r.Cluster, r.controllersOnly(ctx)
	}
	status("brokers")
	err := r.metadata(ctx)
	if len(r.OtherClusters) > 0 {
		return r.Cluster, ctx.Err()
	}
	if err != nil {
		return nil, err
	}
	read := func(what string, part func(context.Context) error) {
		status(what)
		r.read(ctx, what, part)
	}
	for _, b := range r.Brokers {
		if b.State == admin.Silent {
			r.skip(fmt.Sprintf("broker %d", b.ID), unresponsive(b), b.ID)
		}
	}
	read("disks", r.disks)
	read("controllers", r.surveyQuorum)
	if r.Quorum.Lost {
		r.Unread = append(r.Unread, unreadWithoutQuorum)
		return r.Cluster, ctx.Err()
	}
	read("silent brokers", r.watchSilent)
	read("authorizers", r.access)
	read("the metadata of each broker", r.views)
	if len(r.Disputes) > 0 {
		return r.Cluster, ctx.Err()
	}
	read("listeners", r.readListenerName)
	read("fenced brokers", r.probeFenced)
	read("disks of fenced brokers", r.readFencedDisks)
	read("offline replicas", r.retryAfterChanges(r.damage))
	read("log ends", r.logEnds)
	read("the controllers' access to brokers", r.readObstacles)
	read("new connections between nodes", r.readConnections)
	read("truncated and damaged records", r.truncations)
	read("OAuth logins", r.readOAuth)
	read("settings", r.settings)
	read("the settings of each node", r.readNodeSettings)
	r.forgetUnregistered()
	read("remote storage", r.remoteUsage)
	read("mirrors", r.mirrors)
	read("protections and rules", r.readPolicy)
	read("the topics that require schemas", r.readRequirements)
	read("features", r.features)
	read("reassignments", r.reassignments)
	if r.seeksSlowBrokers {
		read("the lag of drained brokers", r.measureDrainLags(o.Quick))
		read("the load of clients", r.readWaste)
		read("the growth on disks", r.readForecasts)
		read("the writers of growing topics", r.readWriters)
	}
	if !o.Quick {
		read("the growth of moving partitions", r.readGrowth)
		read("the load of partitions", r.readLoad)
		read("the oldest records", r.readOldestRecords)
	}
	read("balancing", r.readBalancing)
	read("transactions", r.transactions)
	r.groups(o.Quick, read)
	read("open transactions", r.openTransactions)
	if r.seeksSlowBrokers {
		read("the number of producer ids", r.readProducerCensus)
		read("the number of transactional ids", r.readTransactionCrowds)
		read("the clients behind leaks", r.readLeakUsers)
	}
	read("controllers again", r.confirmQuorum)
	if r.withinRights && !r.Unauthorized { // last, and only if in doubt: brokers log a denial for what is hidden
		r.findHiddenTopics(ctx)
	}
	return r.Cluster, ctx.Err()
}

// controllersOnly examines the quorum, which is all that a controller's listener describes.
func (r *reader) controllersOnly(ctx context.Context) error {
	resp, err := r.Client.Cluster(ctx, "describeCluster", false)
	if err != nil {
		return err
	}
	r.ID, r.ControllersOnly = resp.ClusterID, true
	r.read(ctx, "controllers", r.quorum)
	r.read(ctx, "the racks of the controllers", r.controllerRacks)
	r.Unread = append(r.Unread, "brokers, partitions and groups, which need --bootstrap-server")
	return ctx.Err()
}

func unresponsive(b Broker) error {
	return fmt.Errorf("it is not fenced, but does not respond at its address %q", b.Address)
}

// read runs one part of the examination, whose failure does not end the others.
func (r *reader) read(ctx context.Context, what string, part func(context.Context) error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if err := part(ctx); err != nil {
		r.skip(what, err)
	}
}

// metadata reads what nothing can be said without: brokers, whether they answer, and partitions.
func (r *reader) metadata(ctx context.Context) error {
	if err := r.ReadBrokers(ctx, r.Client); err != nil {
		return err
	}
	r.findOtherClusters(ctx)
	if len(r.OtherClusters) > 0 { // any further request could reach any of them
		return errors.New(separateClusters(r.Cluster)[0].Title)
	}
	r.probe(ctx)
	if r.seeksSlowBrokers { // this comes early, so that the rest is read from other brokers
		r.read(ctx, "slow brokers", r.readSlowBrokers)
	}
	r.read(ctx, "drains", r.readDrains)
	if !r.withinRights {
		r.findHiddenTopics(ctx)
	}
	return r.topics(ctx)
}

func (r *reader) findHiddenTopics(ctx context.Context) {
	if ids := r.listFittestFirst(); len(ids) > 0 {
		r.read(ctx, "hidden topics", func(ctx context.Context) error { return r.CheckTopicsVisible(ctx, ids[0]) })
	}
}

// source prefers a broker that has passed the probe: the bootstrap server may be fenced, with old metadata.
func (r *reader) source() int32 { return append(r.listFittestFirst(), client.Routed)[0] }

func (r *reader) topics(ctx context.Context) error {
	refused, err := r.ReadTopics(ctx, r.Client, r.source())
	if err != nil {
		return err
	}
	r.noteTopics(refused)
	return nil
}

func (r *reader) noteTopics(refused []admin.RefusedTopic) {
	for i := range r.Topics {
		r.Topics[i].MinInSync = 1
	}
	r.EachPartition(func(_ Topic, p Partition) { r.noteUnlisted(p) })
	var failed failures
	for _, t := range refused {
		failed.add(t.Name, t.Err)
	}
	if err := failed.err(); err != nil {
		r.skip("topics", err)
	}
}

func stamp(ms int64) time.Time {
	if ms <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

func (r *reader) reassignments(ctx context.Context) error {
	moves, err := admin.ReadReassignments(ctx, r.Client, r.source())
	if err != nil {
		return err
	}
	r.Reassignments = moves
	for _, m := range moves {
		for _, id := range m.Adding {
			r.EnsureBroker(id)
		}
	}
	return nil
}

func (r *reader) disks(ctx context.Context) error {
	for i := range r.Brokers {
		b := &r.Brokers[i]
		if !b.Alive() {
			continue
		}
		resp, err := admin.ReadLogDirs(ctx, r.Client, b.ID, nil)
		if err != nil {
			r.skip(fmt.Sprintf("disks of broker %d", b.ID), err)
			continue
		}
		r.addDisks(b, resp)
		r.addSizes(resp)
	}
	return nil
}
