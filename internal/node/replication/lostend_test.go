package replication

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// scriptedPeer responds to a fetch of offset i as letter i says: with its batch (b), that of offset 4 (g), a storage
// error (x), no records (-), as out of range (o), as behind its leader (r), with a timeout (t), or with a damaged
// batch of offset 4 (d). Without letters it cannot be reached.
type scriptedPeer string

func (scriptedPeer) Closed() bool { return false }
func (scriptedPeer) Close()       {}

func (p scriptedPeer) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if p == "" {
		return nil, syscall.ECONNREFUSED
	}
	var row kmsg.FetchResponseTopicPartition
	switch offset := req.(*kmsg.FetchRequest).Topics[0].Partitions[0].FetchOffset; p[offset] {
	case 'b':
		row.RecordBatches = rotBatch(offset)
	case 'g':
		row.RecordBatches = rotBatch(4)
	case 'x':
		row.ErrorCode = kerr.KafkaStorageError.Code
	case 'd':
		row.RecordBatches = rotBatch(4)
		row.RecordBatches[len(row.RecordBatches)-1]++
	case 'r':
		row.ErrorCode = kerr.ReplicaNotAvailable.Code
	case 't':
		row.ErrorCode = kerr.RequestTimedOut.Code
	case 'o':
		row.ErrorCode = kerr.OffsetOutOfRange.Code
	}
	rows := []kmsg.FetchResponseTopicPartition{row}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: rows}}}, nil
}

// fencedPeer is a broker that the controller has fenced, but that still responds.
type fencedPeer struct{ scriptedPeer }

// changingPeer responds as one peer to its first requests, and then as another.
type changingPeer struct {
	scriptedPeer
	requests int
	later    scriptedPeer
}

func (p *changingPeer) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if p.requests == 0 {
		return p.later.Do(ctx, req)
	}
	p.requests--
	return p.scriptedPeer.Do(ctx, req)
}

func TestEmptiedSegmentIsSkippedOnlyIfNoReplicaHasItsRecords(t *testing.T) {
	const emptied, intact, offline scriptedPeer = "bxxxb-", "bbbbb-", "xxxxxx"
	for name, c := range map[string]struct {
		peers   []Peer
		policy  string
		skipped bool
	}{
		"the only replica":            {nil, "delete", true},
		"the only, compacted replica": {nil, "compact", true},
		"emptied everywhere":          {[]Peer{emptied, emptied}, "delete", true},
		"one has skipped it":          {[]Peer{emptied, scriptedPeer("bgggb-")}, "delete", true},
		"one is stuck before it":      {[]Peer{emptied, scriptedPeer("b-oooo")}, "delete", true},
		"one may have compacted it":   {[]Peer{emptied, scriptedPeer("bgggb-")}, "compact", false},
		"one is intact":               {[]Peer{emptied, intact}, "delete", false},
		"one has a damaged batch":     {[]Peer{emptied, scriptedPeer("bxbbb-")}, "delete", false},
		"one has lost less":           {[]Peer{emptied, scriptedPeer("bbxxb-")}, "delete", false},
		"one has lost its disk":       {[]Peer{emptied, offline}, "delete", false},
		"one cannot be reached":       {[]Peer{emptied, scriptedPeer("")}, "delete", false},
		"one is fenced":               {[]Peer{emptied, fencedPeer{emptied}}, "delete", false},
		"one times out":               {[]Peer{emptied, scriptedPeer("btttb-")}, "delete", false},
		"one sends a damaged batch":   {[]Peer{emptied, scriptedPeer("bdddb-")}, "delete", false},
		"one has not caught up":       {[]Peer{emptied, scriptedPeer("rrrrrr")}, "delete", false},
		"one opens its intact log":    {[]Peer{emptied, &changingPeer{offline, 2, intact}}, "delete", false},
		"one closes its intact log":   {[]Peer{emptied, &changingPeer{intact, 1, offline}}, "delete", false},
	} {
		e := newEnv(t)
		e.replay(topic("a", t1), part(t1, 0, self, 0, dirA, self))
		for offset := range 5 {
			if offset == 1 || offset == 4 {
				e.noError(e.get(t1, 0).Log().Roll())
			}
			e.produce(e.get(t1, 0), "x")
		}
		e.noError(e.dirs.Close(e.epoch), vfs.WriteFileAtomic(e.fs, segment.Path("/a/a-0", 1, segment.ExtLog, ""), nil))
		e.img = registered(e.epoch)
		e.open()
		e.o.Connect = func(id int32, _ string) Peer { return c.peers[id-2] }
		e.o.Clock = controllerClock{e.clock, &rotEnv{env: e, frozen: true}}
		board := notice.NewBoard(e.clock.Now)
		e.o.Logger = board.Attach(e.o.Logger)
		e.diskA().repairer = e.diskA().newRepairer()
		replicas := []int32{self}
		var metadata []records.Metadata
		for _, peer := range c.peers {
			b := records.NewRegisterBrokerRecord()
			b.BrokerID = slices.Max(replicas) + 1
			_, b.Fenced = peer.(fencedPeer)
			replicas = append(replicas, b.BrokerID)
			metadata = append(metadata, &b)
		}
		e.replay(append(metadata, topic("a", t1), topicSetting("a", "cleanup.policy", c.policy),
			topicSetting("a", "min.insync.replicas", "3"), part(t1, 0, self, 1, dirA, replicas...))...)
		log := e.get(t1, 0).Log()
		if _, err := log.Read(1, 1, 5, true); !errors.As(err, new(*storage.CorruptError)) {
			t.Fatalf("%s: before the repair, a read returns %v", name, err)
		}
		e.diskA().repairer.Wake()
		e.diskA().repairer.Round(t.Context())
		got, err := log.Read(1, 1, 5, true)
		got.Release()
		if skipped := err == nil && got.FirstBatchOffset == 4; skipped != c.skipped {
			t.Errorf("%s: read offset %d, %v", name, got.FirstBatchOffset, err)
		}
		isLoss := func(n notice.Notice) bool { return n.Kind == notice.RecordsLost }
		if slices.ContainsFunc(board.Notices(), isLoss) != (c.skipped && c.policy == "delete") {
			t.Errorf("%s: notices %v", name, board.Notices())
		}
	}
}

// Giving the end up would also drop the marker, and the transaction's records would then pass for committed.
func TestLostAbortMarkerIsNotSkipped(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, self, 0, dirA, self))
	log := e.get(t1, 0).Log()
	for _, isMarker := range []bool{false, true} {
		b := batch.NewBuilder(batch.Options{ProducerID: 7, Transactional: true, Control: isMarker})
		b.Append(start.UnixMilli(), make([]byte, 4), make([]byte, 6), nil) // in a marker, these mean an abort
		_, err := log.Append(b.Build(), storage.Append{Assign: true, Origin: producer.OriginReplication})
		e.noError(err, log.Roll())
	}
	e.produce(e.get(t1, 0), "x")
	e.noError(e.dirs.Close(e.epoch), vfs.WriteFileAtomic(e.fs, segment.Path("/a/a-0", 1, segment.ExtLog, ""), nil))
	e.img = registered(e.epoch)
	e.open()
	e.o.Clock = controllerClock{e.clock, &rotEnv{env: e, frozen: true}}
	e.diskA().repairer = e.diskA().newRepairer()
	e.replay(topic("a", t1), part(t1, 0, self, 1, dirA, self))
	for round := range 2 {
		if _, err := e.get(t1, 0).Log().Read(1, 1, 3, true); !errors.As(err, new(*storage.CorruptError)) {
			t.Fatalf("after %d rounds of repair, a read returns %v", round, err)
		}
		e.diskA().repairer.Wake()
		e.diskA().repairer.Round(t.Context())
	}
}
