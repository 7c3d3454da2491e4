package broker

import (
	"context"
	"errors"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/api"
	"weir/internal/node/coordinator/statetopics"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/lifecycle"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/metadata/slowness"
	"weir/internal/node/replication"
	"weir/internal/node/replication/cutoff"
	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// openDirs locks the log directories and opens every log, but for those that have to be recovered: recover does that.
func (b *Broker) openDirs(ctx context.Context) error {
	initial := b.fileConfig
	defaults, err := initial.Topic(nil)
	if err != nil {
		return err
	}
	adoption, err := format.ReadAdoption(b.o.FS, b.o.Node.MetadataDir)
	if err != nil {
		return err
	}
	b.plan, err = format.ReadPlan(b.o.FS, b.o.Node.MetadataDir)
	if err != nil {
		return err
	}
	files, buffers := storage.NewFileLimiter(b.o.OpenFiles), segment.NewBuffers()
	b.dirs, err = dirs.Open(adjust(b, dirs.Options{
		FS: b.o.FS, Clock: b.clock, Rand: b.o.Rand(), Logger: b.log(loggers.Storage),
		Log: func(checkpoint.TopicPartition) storage.Options {
			now, current := defaults, initial
			if b.replicas != nil { // dynamic values are known by now, and none was while logs were loaded
				now, current = b.replicas.TopicDefaults(), b.eff()
			}
			producers := producer.ConfigOf(current)
			producers.Pool = b.state.producers
			return storage.Options{
				Config: now, Files: files, Buffers: buffers, Batches: b.buffers, Rand: b.o.Rand(), DeletionTime: b.deletionTime,
				Producer: producers,
			}
		},
		Offline: b.dirOffline, Loaded: b.logLoaded, Adopted: adoption != nil || b.plan != "", Cores: b.o.Cores,
		ReserveBytes: dirs.DefaultReserveBytes, Full: b.disks.NoteFull,
	}.WithSettings(initial, b.o.Node)))
	if err != nil {
		return err
	}
	if b.recovers = b.dirs.Find(); !b.recovers {
		if err := b.dirs.Load(ctx); err != nil {
			return err
		}
	}
	b.verdict = b.dirs.Verdict()
	return nil
}

// recover opens the logs after a crash, while the node takes part in the cluster already.
func (b *Broker) recover(ctx context.Context) error {
	if !b.recovers {
		return nil
	}
	clock.Sleep(ctx, b.clock, b.tuning.RecoveryDelay)
	err := b.dirs.Load(ctx)
	if ctx.Err() != nil {
		return nil // logs that are left are recovered by the next start
	}
	return err
}

func (b *Broker) logLoaded(p checkpoint.TopicPartition) {
	if b.replicas != nil {
		b.replicas.Loaded(p)
	}
}

func (b *Broker) dirOffline(d *dirs.Dir, logs []*storage.Log, err error) {
	if b.replicas != nil {
		b.replicas.DirOffline(d, logs, err)
	}
	if b.lifecycle != nil {
		b.lifecycle.Wake()
	}
}

// openCutOff prepares the check for a cut. It uses the later parts only once the node runs.
func (b *Broker) openCutOff() {
	b.cutOff = cutoff.New(cutoff.Options{
		MayBeFenced:    b.silence.MayBeFenced(),
		ListSilent:     func() []int32 { return b.watchdog.Health().Silent },
		Confirm:        b.quorum.Confirm,
		ConfirmTimeout: b.silence.ShortestTimeout(),
		Clock:          b.clock,
	})
}

// openReplicas makes the replica manager follow the image.
func (b *Broker) openReplicas() {
	b.replicas = replication.New(adjust(b, b.withMirroring(b.withTiering(b.replicaOptions()))))
	b.configs = b.replicas
	b.quorum.Subscribe(b.replicas)
	b.quorum.Subscribe(b.shareState)
	b.quorum.Subscribe(b.groups)
	b.quorum.Subscribe(dynamic{b, map[string]string{}})
	b.quorum.Subscribe(statetopics.NewFragileOnCreation(b.logger, b.running))
	b.quorum.Subscribe(statetopics.Watch{Logger: b.logger, Running: b.running})
	b.quorum.Subscribe(b.peers) // after the replicas, so that an aborted fetcher sees its new partitions
}

func (b *Broker) running() bool { return b.lifecycle.Phase() == lifecycle.Running }

func (b *Broker) replicaOptions() replication.Options {
	return replication.Options{
		NodeID: b.o.Node.NodeID, FS: b.o.FS, Dirs: b.dirs, Clock: b.clock, Logger: b.log(loggers.Replication), Buffers: b.buffers,
		Controller: b.quorum, Epoch: func() int64 { return b.lifecycle.Epoch() }, Leaderships: replication.AllLeaderships{b.groups, b.txns, b.shareState, b.delivery},
		Connect: b.peers.ConnectToLeader, Window: b.windows, Cores: b.o.Cores,
		DeletionTime: b.deletionTime, StampTime: b.stampTime,
		Contact: func(id int32) isr.Contact { return b.watchdog.Contact(id) },
		Waited:  func(id int32, w isr.Wait) { b.watchdog.NoteWait(id, w) },
	}.WithSettings(b.o.Static)
}

func (b *Broker) openControllerWaits() {
	b.waits = api.NewControllerWaits(b.quorum.HearsController, b.quorum.CatchUp, b.clock, b.log(loggers.Network))
	b.pinger = b.peers.NewPinger()
}

func (b *Broker) closeControllerWaits(context.Context, ending) error {
	b.waits.Close()
	b.pinger.Close()
	return nil
}

// openNetwork binds the listeners of this node's roles. Those of controllers accept at once.
func (b *Broker) openNetwork() error {
	n, s := b.o.Node, b.o.Static
	node := &api.Node{
		NodeID: n.NodeID, ClusterID: b.dirs.ClusterID(), Images: b.quorum.Images(), Controller: b.quorum, CatchUp: b.quorum.CatchUp,
		Here: b.quorum.Here(), Raft: b.quorum,
		Configs: b.configs, Quorum: b.quorum, Leader: func() int32 { return b.quorum.Leader().ID },
		Supported: b.served(), KRaft: b.kraftVersion, Clock: b.clock, Buffers: b.buffers, Logger: b.log(loggers.Network), Loggers: b.o.Loggers,
		Changes: b.adminLog(), Quotas: b.quotas, Cores: b.o.Cores, ControllerReports: b.controllerReports(),
		Voters: b.listVoters, AccessLog: b.accessLog, NodeUsers: b.peers.ListScramUsers(),
	}
	if b.authorizer != nil {
		node.Authorizer = b.authorizer
	}
	if b.registry != nil {
		node.IsRegistryEmpty = b.registry.IsEmpty
	}
	err := node.Configure(s, n)
	if err != nil {
		return err
	}
	if n.Controller {
		if b.control, err = b.listen(controllerListeners(n), "", node.ControllerTable()); err != nil {
			return err
		}
	}
	if !n.Broker {
		return nil
	}
	served := b.servedReplicas()
	node.Replicas, node.LogDirs, node.Epoch = served, served, func() int64 { return b.lifecycle.Epoch() }
	node.Groups, node.ShareGroups = b.groups, b.shareGroupAPIs()
	node.Txns, node.IDs, node.Markers = b.txns, b.ids, b.markers
	node.ShareState, node.Delivery = b.shareState, b.delivery
	node.Remote, node.Reports, node.FindReserved = b.tiering.remote(), b.reports(), b.mirroring.links.FindReserved
	node.Gone, node.Doubted, node.Throttle = served.Gone, served.Doubted, b.replicas.LeaderThrottle()
	node.Waits, node.Checker = b.waits, b.schemaChecker
	node.Ping, node.CheckMemory = b.pinger.Ping, b.checkMemory
	node.CutOff = api.CutOff{
		NodeID: n.NodeID, PossibleSuccessors: b.cutOff.PossibleSuccessors,
		LacksController: func() bool { return b.lifecycle.LacksController() },
	}
	node.Moving = b.replicas.MovingTopics
	node.Starts, node.Followers, node.FencedItself = b.replicas, b.watchdog, served.FencedItself
	if err := b.openTelemetry(node); err != nil {
		return err
	}
	node.ValidateSecurity = b.security.Validate
	*node = adjust(b, *node)
	b.clients, err = b.listen(n.DataListeners(), n.InterBroker, node.BrokerTable())
	return err
}

// openLifecycle prepares the registration.
func (b *Broker) openLifecycle() {
	n := b.o.Node
	var ids []uuid.UUID
	for _, d := range b.dirs.Dirs() {
		ids = append(ids, d.ID)
	}
	incarnation := uuid.Random(b.o.Rand())
	b.dirs.NoteStart(incarnation)
	b.lifecycle = lifecycle.New(adjust(b, lifecycle.Options{
		NodeID: n.NodeID, ClusterID: b.dirs.ClusterID(), Incarnation: incarnation, Before: b.dirs.TakeOver(incarnation),
		Endpoints: reachable(n.Advertised, b.clients), Rack: n.Rack,
		Features: func() []image.FeatureRange {
			return append(b.listRegisteredFeatures(), quorum.ListFileFeatures(b.o.Static)...)
		},
		Dirs: ids, Cordoned: b.dirs.Cordoned, PreviousEpoch: b.findPreviousEpoch,
		CheckJoin: b.checkRestorePlan,
		Ports:     b.clients, AwaitsRecovery: b.awaitsRecovery,
		Controller: b.quorum, Images: b.quorum.Images(),
		Clock: b.clock, Logger: b.log(loggers.Lifecycle), Ready: b.replicas.Ready, OfflineDirs: b.offlineDirs,
		Answers:   func(ctx context.Context, r *image.Broker) bool { return b.peers.Answers(ctx, r, b.Addresses()) },
		WantFence: b.watchdog.WantFence,
		GiveUp:    func(err error) bool { return errors.Is(err, storage.ErrNoSpace) },

		AvoidsLeading: func() bool { return b.security.CheckOAuthKeys() != nil || b.image().IsDrained(n.NodeID) },
		Slowness:      func() slowness.Summary { return b.watchdog.Slowness().Summarize() },
	}.WithSettings(b.o.Static)))
}

func (b *Broker) offlineDirs() []uuid.UUID {
	var out []uuid.UUID
	for _, d := range b.dirs.OfflineDirs() {
		if d.ID != uuid.Zero {
			out = append(out, d.ID)
		}
	}
	return out
}

// DirErrors returns the reason for each log directory that is offline.
func (b *Broker) DirErrors() (errs []error) {
	if b.dirs == nil {
		return nil
	}
	for _, d := range b.dirs.OfflineDirs() {
		errs = append(errs, b.dirs.Failure(d))
	}
	return errs
}

// served are the feature levels that this node serves in full.
func (b *Broker) served() []image.FeatureRange { return format.ServedWith(b.o.Static) }
