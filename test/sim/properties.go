package sim

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"weir/internal/common/config"
	"weir/internal/node/metadata/drain"
)

// properties is a server.properties that is being written.
type properties struct{ strings.Builder }

// set gives one value to several keys.
func (p *properties) set(value any, keys ...string) {
	for _, key := range keys {
		fmt.Fprintf(p, "%s=%v\n", key, value)
	}
}

// loadConfig returns the configuration for the node's next start.
func (n *node) loadConfig() (_ *config.Static, _ *config.Node, err error) {
	var p properties
	n.setIdentity(&p)
	n.w.setTimeouts(&p)
	n.w.set.setLogKeys(&p)
	n.w.set.setCoordinatorKeys(&p)
	if n.w.set.AutoDrain {
		p.set(true, drain.AutomaticKey)
	}
	if n.w.hasShortDefaults {
		p.set(1, "log.retention.ms", "log.retention.bytes")
	}
	if n.w.set.Files != "" {
		n.setCleanupKeys(&p)
	}
	if n.w.set.DropsSettings {
		p.set(n.w.set.defaultRetention().Milliseconds(), defaultAgeKey)
	}
	if p.String() != n.properties {
		if n.static, _, err = config.Load("sim", []byte(p.String()), nil); err != nil {
			return nil, nil, err
		}
		n.properties = p.String()
	}
	roles, err := n.static.Node()
	return n.static, roles, err
}

func (n *node) setIdentity(p *properties) {
	w := n.w
	roles, listeners := "broker", fmt.Sprintf("%s://%s:%d", brokerListener, w.host(n.id), brokerPort)
	if n.id <= voters {
		roles, listeners = "broker,controller", fmt.Sprintf("%s,%s://%s:%d", listeners, controllerListener, w.host(n.id), controllerPort)
	}
	p.set(n.id, "node.id")
	p.set(roles, "process.roles")
	p.set(listeners, "listeners")
	p.set(brokerListener, "inter.broker.listener.name")
	p.set(controllerListener, "controller.listener.names")
	p.set(brokerListener+":PLAINTEXT,"+controllerListener+":PLAINTEXT", "listener.security.protocol.map")
	p.set(strings.Join(n.logDirs(), ","), "log.dirs")
	p.set(logDir, "metadata.log.dir")
	var addresses, members []string
	for i := range int32(w.set.controllers()) {
		addresses = append(addresses, fmt.Sprintf("%s:%d", w.host(i+1), controllerPort))
		members = append(members, fmt.Sprintf("%d@%s", i+1, addresses[i]))
	}
	if w.set.DynamicQuorum {
		p.set(strings.Join(addresses, ","), "controller.quorum.bootstrap.servers")
	} else {
		p.set(strings.Join(members, ","), "controller.quorum.voters")
	}
	if p.WriteString(w.set.siteProperties()); w.set.Sites != "" && n.site() != noRack {
		p.set(string(n.site()), "broker.rack")
	}
}

func (w *World) setTimeouts(p *properties) {
	if w.set.Detection == "" { // these keys turn early detection off; see detectEarly
		p.set(false, config.KeyFastDetection)
		p.set(sessionMs, "broker.session.timeout.ms")
		p.set(heartbeatMs, "broker.heartbeat.interval.ms")
		p.set(fetchMs, "controller.quorum.fetch.timeout.ms")
		p.set(lagMs, "replica.lag.time.max.ms")
	}
	if !w.set.Detection.scripted() {
		p.set(electionMs, "controller.quorum.election.timeout.ms")
		p.set(requestMs, "controller.quorum.request.timeout.ms")
		p.set(noOpMs, "metadata.max.idle.interval.ms")
		p.set(patientMs, "replica.socket.timeout.ms")
	}
	p.set(15, "controller.quorum.retry.backoff.ms")
	p.set(100, "controller.quorum.election.backoff.max.ms")
	p.set(uncleanMs, "unclean.leader.election.interval.ms")
	p.set(fetchWaitMs, "replica.fetch.wait.max.ms")
	p.set(40, "replica.fetch.backoff.ms")
	p.set(requestMs, "request.timeout.ms")
	p.set(2, "replication.quota.window.num")
}

func (s *Settings) setLogKeys(p *properties) {
	p.set(s.FetchBytes, "controller.quorum.fetch.max.bytes")
	p.set(s.BatchBytes, "internal.metadata.max.batch.size.in.bytes")
	p.set(s.Snapshot, "metadata.log.max.record.bytes.between.snapshots")
	p.set(4096, "internal.metadata.log.segment.bytes")
	p.set(50, "internal.metadata.delete.delay.millis")
	p.set(1, "metadata.max.retention.bytes")
	p.set(1, "num.recovery.threads.per.data.dir") // they are plain goroutines
	p.set(s.controllers(), "default.replication.factor")
	p.set(false, "auto.create.topics.enable")
	p.set(s.SessionSlots, "max.incremental.fetch.session.cache.slots")
	p.set(math.MaxInt32, "producer.id.expiration.ms")
	p.set(upkeepMs, "replica.high.watermark.checkpoint.interval.ms", "log.initial.task.delay.ms")
	p.set(2*upkeepMs, "log.retention.check.interval.ms")
	p.set(cmp.Or(s.Logs.CheckpointEvery, 3)*upkeepMs, "log.flush.start.offset.checkpoint.interval.ms")
	p.set((cmp.Or(s.Logs.CheckpointEvery, 3)+1)*upkeepMs, "log.flush.offset.checkpoint.interval.ms")
	p.set(s.Storage, "log.cleaner.enable") // only the ledgers can follow compaction
	if s.Cores == 1 {
		p.set(1<<20, "replica.fetch.response.max.bytes")
	}
	if s.SmallFetches {
		p.set(1024, "replica.fetch.max.bytes")
	}
	if !s.Flushed && s.OptOut != byTopics {
		p.set(false, config.KeySync)
	}
	if s.Storage {
		p.set(false, "transaction.partition.verification.enable")
		p.set(s.Logs.CleanerBackoff.Milliseconds(), "log.cleaner.backoff.ms")
		// A segment counts as 128 KiB, and the scrub's second is shortened by speedup.
		p.set(int64((128<<10)*time.Second/speedup/s.Logs.ScrubEvery), "weir.scrub.bytes.per.second")
	}
	if s.Mirrored { // for the topics that a link creates
		p.set(s.MinISR, "min.insync.replicas")
		p.set(150, "log.index.interval.bytes")
		p.set(s.Logs.FileDeleteDelay.Milliseconds(), "log.segment.delete.delay.ms")
		p.set(0.01, "log.cleaner.min.cleanable.ratio")
	}
	if s.Tiered {
		p.WriteString(s.Tier.properties())
	}
}

func (s *Settings) setCoordinatorKeys(p *properties) {
	p.set(1, "offsets.topic.num.partitions", "transaction.state.log.num.partitions", "share.coordinator.state.topic.num.partitions")
	p.set(300, "offsets.load.buffer.size", "transaction.state.log.load.buffer.size", "share.coordinator.load.buffer.size")
	p.set(requestMs, "offsets.commit.timeout.ms", "share.coordinator.write.timeout.ms")
	p.set(50, "transaction.abort.timed.out.transaction.cleanup.interval.ms", "add.partitions.to.txn.retry.backoff.max.ms")
	p.set(10, "add.partitions.to.txn.retry.backoff.ms")
	p.set(20, "group.initial.rebalance.delay.ms")
	p.set(1, "group.min.session.timeout.ms")
	for _, kind := range []string{"group.consumer.", "group.share."} {
		p.set(memberMs, kind+"session.timeout.ms", kind+"min.session.timeout.ms")
		p.set(memberMs/5, kind+"heartbeat.interval.ms", kind+"min.heartbeat.interval.ms")
		p.set(0, kind+"assignment.interval.ms")
	}
	if s.Shares {
		p.set(memberMs, "group.share.initialize.retry.interval.ms")
		p.set(shareLockMs, "group.share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms")
		p.set(s.SnapshotEvery, "share.coordinator.snapshot.update.records.per.snapshot")
		p.set(400, "share.coordinator.state.topic.prune.interval.ms")
		p.set(300, "share.coordinator.cold.partition.snapshot.interval.ms")
	}
}
