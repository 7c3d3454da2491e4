package sim

import (
	"time"

	"weir/internal/metadata/controller"
	"weir/internal/metadata/format"
	"weir/internal/metadata/image"
	"weir/internal/metadata/kraft"
	"weir/internal/metadata/metalog"
	"weir/internal/metadata/quorum"
	"weir/internal/protocol/records"
)

const voters = 3 // at most

func (n *node) openQuorum() (err error) {
	w, set := n.w, n.w.set
	var members []kraft.Voter
	var endpoints []kraft.Endpoint
	if !set.DynamicQuorum {
		for id := int32(1); id <= int32(set.Voters); id++ {
			members = append(members, kraft.Voter{Replica: kraft.Replica{ID: id}})
		}
	} else if n.id <= voters {
		endpoints = voterOf(n.id).Endpoints
	}
	n.log, err = metalog.Open(metalog.Options{
		FS: n.observed, Dir: logDir, Self: kraft.Replica{ID: n.id, Dir: dirOf(n.id)}, Voters: members, Endpoints: endpoints,
		Timeouts: kraft.Timeouts{
			ElectionMs:   w.timeoutMs(electionMs, 1000),
			FetchMs:      w.timeoutMs(fetchMs, 2000),
			RetryMs:      15,
			MaxWaitMs:    w.timeoutMs(fetchWaitMs, 500),
			MaxFetch:     set.FetchBytes,
			BackoffMaxMs: 100, FormationMs: 15 * w.timeoutMs(electionMs, 1000),
		},
		Limits: metalog.Limits{SegmentBytes: 1 << 12, SegmentMs: 1 << 40, RetentionBytes: 1, RetentionMs: -1, MaxBatchBytes: set.BatchBytes, DeleteDelayMs: 50, CleanIntervalMs: 200},
		Clock:  n.wall, Rand: w.random().Split(), Logger: n.logger, Transport: transport{n}, DeletionTime: n.guard.DeletionTime,
	})
	if err != nil {
		return err
	}
	o := quorum.Options{
		NodeID: n.id, Log: n.log, Rand: w.dice.Split(), Clock: n.wall, Logger: n.logger,
		ClockGuard: n.guard, AskBroker: n.askBroker, SnapshotBytes: set.Snapshot, AtomicBytes: set.AtomicBytes,
	}
	if n.id <= voters {
		o.Core = controller.New(controller.Options{
			NodeID: n.id, ClusterID: w.clusterID(), BrokerHere: true, FastDetection: set.Detection != "",
			SessionTimeoutMs: w.timeoutMs(sessionMs, 9000), NoOpIntervalMs: w.timeoutMs(noOpMs, 500), UncleanIntervalMs: uncleanMs,
			RebalanceIntervalMs: 400, RebalanceAfterReturnMs: 200, Balancer: set.balancerOptions(),
			DefaultPartitions: 1, DefaultReplicationFactor: int16(set.controllers()), Supported: format.Served(false),
			Bootstrap: bootstrap(w.set.TxnVersion), BootstrapSource: "sim", Config: w.rules,
		})
	}
	n.meta = &metaCheck{n: n}
	n.monitor = n.newMonitor()
	o.Contacts = n.monitor
	n.q = quorum.New(o)
	n.log.Register(n.meta)
	n.log.KeepReserve(64 << 10)
	n.dirs.BorrowFrom(n.log.Reserve())
	return nil
}

func bootstrap(txnVersion int16) []records.Versioned {
	level := func(name string, l int16) records.Versioned {
		return records.Versioned{Record: &records.FeatureLevelRecord{Name: name, FeatureLevel: l}}
	}
	return []records.Versioned{
		level(image.FeatureMetadata, image.MetadataLatest), level(image.FeatureELR, 1), level(image.FeatureGroup, 1),
		level(image.FeatureTransaction, txnVersion), level(image.FeatureShare, image.ShareDeadLetters),
	}
}

// transport carries the core's requests.
type transport struct{ n *node }

// Send implements metalog.Transport.
func (t transport) Send(s kraft.Send) {
	n, w := t.n, t.n.w
	to := s.To
	if to == kraft.None {
		to = int32(1 + w.dice.IntN(w.set.controllers()))
	}
	kind := "vote"
	switch s.Body.(type) {
	case kraft.FetchRequest, kraft.SnapshotRequest:
		kind = "metadata"
	}
	log := n.log
	answer := func(res any, err error) {
		body, _ := res.(kraft.ResponseBody)
		if body != nil {
			n.monitor.ControllerResponded(to)
		}
		log.Response(kraft.Response{From: to, ID: s.ID, Body: body})
		if err == errRefused {
			log.Refused(to)
		}
	}
	if to == n.id {
		run := n.run
		w.after(20*time.Millisecond, func() {
			if n.up && n.run == run {
				answer(nil, errCut)
				w.touch(n)
			}
		})
		return
	}
	w.ask(laneKey{n.id, to, kind}, func(dst *node, reply func(any)) { dst.serveQuorum(n.id, s.Body, reply) }, answer)
}
