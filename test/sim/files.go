package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// In some storage runs a node gets another file at each start, which may delete or compact far sooner than the model
// allows. One node, the keeper, never sets those keys. A fourth broker is added, comes to lead, becomes the keeper and
// is replaced. Only then does somebody choose the short retention, and all records must go.
const (
	filesEvery, filesRemainder = 10, 4

	addedNode   = voters + 1
	briefAge    = 200 * time.Millisecond
	briefBytes  = 700
	policyKey   = "log.cleanup.policy"
	sizeKey     = "log.retention.bytes"
	filesSettle = 5 * upkeepMs * time.Millisecond // enough for two runs of retention
)

// filesKind says why the cluster must keep its records.
type filesKind string

const (
	// filesDiffer means that the keeper's file lacks the short limits.
	filesDiffer filesKind = "differ"
	// filesForget means that all files have a short age, and at first no cleanup policy. Later they lose that line.
	filesForget filesKind = "forget"
)

// nodeFiles is the state of such a run.
type nodeFiles struct {
	keepers []int32
	isFinal bool // the other nodes have the settings that will be chosen
}

// drawFiles leaves out full disks, whose remedies would choose a retention.
func (s *Settings) drawFiles(seed uint64) {
	isPlain := s.Storage && !s.Tiered && !s.Mirrored && !s.Protected && !s.Runaway && !s.DropsSettings && s.Nodes > 1
	rolls := s.SegmentBytes < 1<<20
	if !isPlain || !rolls || seed%filesEvery != filesRemainder {
		return
	}
	s.Files, s.Nodes = filesDiffer, addedNode
	if seed/filesEvery%2 == 0 {
		s.Files = filesForget
	}
	fillsDisk := func(h hazard) bool { return h == fullHazard }
	s.Logs.Hazards = append(slices.DeleteFunc(s.Logs.Hazards, fillsDisk), killHazard)
}

// setCleanupKeys draws the cleanup settings for a node's next start.
func (n *node) setCleanupKeys(p *properties) {
	w := n.w
	isKeeper := slices.Contains(w.files.keepers, n.id)
	sets := func() bool { return !isKeeper && (w.files.isFinal || !w.oneIn(4)) }
	if w.set.Files == filesForget || sets() {
		p.set(briefAge.Milliseconds(), defaultAgeKey)
	}
	// The model cannot tell the size of a compacted log, so a limit that would apply to one is never chosen.
	mayLimitSize := !w.files.isFinal || !slices.Contains(w.set.Logs.Topics, mixedTopic)
	if mayLimitSize && sets() {
		p.set(briefBytes, sizeKey)
	}
	switch {
	case w.set.Files == filesForget && !w.admin.ready:
		p.set("", policyKey)
	case !sets():
	case w.files.isFinal:
		p.set("delete", policyKey)
	default:
		p.set(oneOf(w.random(), "delete", "compact,delete"), policyKey)
	}
}

// inheritNoPolicy makes the model keep all records of a topic that has limits, but inherits its policy.
func (l *ledger) inheritNoPolicy() {
	if l.w.set.Files == filesForget && !l.compacted {
		l.retention, l.retentionBytes = 0, 0
	}
}

// replaceKeeper moves the topics to the added broker, makes its file the only one that keeps them, and replaces it.
func (w *World) replaceKeeper() {
	added := w.node(addedNode)
	w.awaitRejoined(added, 0)
	w.moveTopics(addedNode, 1, 2)
	w.pass(filesSettle)

	w.files.keepers = append(w.files.keepers, addedNode)
	w.restartInTurn(added)
	w.files.keepers = []int32{addedNode}
	w.files.isFinal = true
	w.restartInTurn(w.nodes[:voters]...)

	w.unregister(added)
	w.pass(filesSettle)
	for _, v := range added.volumes {
		v.dead = added.spendDisk(v)
	}
	run := added.run
	added.restartIn(0)
	w.awaitRejoined(added, run)
	w.pass(filesSettle)
	w.count.Events.add("replaced the broker whose file kept the records")
}

// chooseBriefRetention does so in one of the three ways, and requires that the records go.
func (w *World) chooseBriefRetention() {
	way := w.random().IntN(3)
	if way == 0 {
		w.moveTopics(1, 2, 3)
	}
	var expiring []*ledger
	for _, l := range w.ledgers {
		if own := w.set.policy(l.kind); !own.compacted || l.kind == mixedTopic {
			l.retention, l.retentionBytes = cmp.Or(own.retention, briefAge), cmp.Or(own.retentionBytes, briefBytes)
			expiring = append(expiring, l)
		}
	}
	switch way {
	case 0:
		w.unregister(w.node(addedNode))
	case 1:
		w.files.keepers = nil
		w.restartInTurn(w.node(addedNode))
	default:
		w.storeBriefRetention()
	}
	for _, l := range expiring {
		w.awaitProgress(func() error { return l.checkEach(l.checkExpired) })
	}
}

func (w *World) storeBriefRetention() {
	cluster := image.Resource{Type: image.ResourceBroker}
	w.awaitProgress(func() error {
		if w.check.meta.image.Configs(cluster.Type, "")[policyKey] != "" {
			return nil
		}
		w.askToEdit(cluster, setKey(defaultAgeKey, briefAge.Milliseconds()), setKey(policyKey, "delete"))
		return errors.New("the cluster does not store its retention")
	})
}

// moveTopics returns when all topics have these replicas, and the first of them leads.
func (w *World) moveTopics(replicas ...int32) {
	for _, l := range w.ledgers {
		w.awaitProgress(func() error {
			if p := l.t.newest; slices.Equal(p.Replicas, replicas) && p.Leader == replicas[0] {
				return nil
			}
			w.askToMove(l.t, replicas)
			return fmt.Errorf("%s does not move to %v", l.t.name, replicas)
		})
	}
}

// unregister kills a node, and removes its registration.
func (w *World) unregister(n *node) {
	n.kill(false)
	w.pass(filesSettle) // until none of its requests is under way
	w.awaitProgress(func() error {
		if _, isRegistered := w.check.meta.image.Broker(n.id); !isRegistered {
			return nil
		}
		w.askController(&kmsg.UnregisterBrokerRequest{BrokerID: n.id})
		return fmt.Errorf("node %d stays registered", n.id)
	})
	w.pass(filesSettle)
}

func (w *World) restartInTurn(nodes ...*node) {
	for _, n := range nodes {
		w.awaitRejoined(n, 0)
		run := n.run
		n.shutDown()
		w.awaitRejoined(n, run)
	}
}

// awaitRejoined waits until a later process of a node than run serves, and all replicas are in sync.
func (w *World) awaitRejoined(n *node, run int) {
	w.awaitProgress(func() error {
		if n.run <= run || !n.up || n.stopping || !n.serving() {
			return fmt.Errorf("node %d does not return", n.id)
		}
		var errs []error
		for _, l := range w.ledgers {
			errs = append(errs, l.checkEach(func(*node, *partition.Replica) error { return nil }))
		}
		return errors.Join(errs...)
	})
}
