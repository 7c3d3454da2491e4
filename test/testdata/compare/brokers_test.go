package controller_test

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/rng"
	"weir/internal/metadata/controller"
	"weir/internal/metadata/image"
	"weir/internal/protocol/logend"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

var (
	cmpN     = flag.Int("cmp.n", 0, "print the digests of seeds 1..n")
	cmpTrace = flag.Int("cmp.trace", 0, "print the trace of a seed")
	topicIDs = map[string]uuid.UUID{"a": {0: 2}, "b": {0: 1}, "unknown": {0: 3}} // name order differs from id order
)

func TestCompare(t *testing.T) {
	debug.SetGCPercent(1000)
	w := bufio.NewWriter(os.Stdout)
	defer w.Flush()
	if *cmpTrace > 0 {
		play(*cmpTrace, w)
	}
	for n := 1; n <= *cmpN; n++ {
		h := fnv.New64a()
		play(n, h)
		fmt.Fprintf(w, "seed %d %x\n", n, h.Sum64())
	}
}

type noDefaults struct{ controller.ConfigRules }

func (noDefaults) Default(image.Resource, string) string { return "" }

// world keeps one Core for the whole seed, so sessions and timers take part.
type world struct {
	*rng.Source
	w       io.Writer
	c       *controller.Core
	s       controller.Step
	wide    bool    // nodes claim more levels of metadata.version than exist
	leaving [4]bool // the broker keeps asking to shut down
}

func pick[T any](w *world, v ...T) T { return v[w.IntN(len(v))] }
func (w *world) one(n int) bool      { return w.IntN(n) == 0 }
func (w *world) say(what string, v any) {
	if *cmpTrace > 0 {
		j, _ := json.Marshal(v)
		fmt.Fprintf(w.w, "%s %T %s\n", what, v, j)
	}
}
func (w *world) hash(b []byte) {
	if *cmpTrace == 0 {
		w.w.Write(b)
	}
}
func (w *world) apply(recs ...records.Versioned) {
	if len(recs) == 0 {
		return
	}
	d := image.NewDelta(w.s.Image)
	for _, v := range recs {
		w.say("  record", v)
		w.hash(records.AppendMetadata(nil, v))
		if err := d.Replay(v); err != nil {
			panic(err)
		}
		w.s.NextOffset++
	}
	w.s.Image = d.Apply(image.Provenance{Offset: w.s.NextOffset - 1})
}
func (w *world) result(r controller.Result) {
	w.apply(r.Records...)
	if resp, ok := r.Response.(kmsg.Response); ok {
		w.say("  response", resp)
		w.hash(resp.AppendTo(nil))
	}
	if r.Err != nil {
		fmt.Fprintln(w.w, "  error", r.Err.Code, r.Err.Message)
	}
	fmt.Fprintln(w.w, "  atomic", r.Atomic && len(r.Records) > 0, "probes", len(r.Probes), "next tick", w.c.NextTick())
}
func call[Q kmsg.Request](w *world, f func(controller.Step, Q) controller.Result, q Q) {
	w.say("REQUEST", q)
	w.result(f(w.s, q))
}
func dirOf(b int32, n int) uuid.UUID { return uuid.UUID{0: 0xd, 14: byte(b), 15: byte(n)} }
func (w *world) some() []int32 {
	v := []int32{0, 1, 2, 3}
	w.Shuffle(4, func(i, j int) { v[i], v[j] = v[j], v[i] })
	return slices.Clip(v[:pick(w, 1, 2, 2, 3, 3)])
}
func (w *world) dirs(id int32) (out [][16]byte) {
	for range 1 + w.IntN(2) {
		out = append(out, dirOf(id, 1+w.IntN(3)))
	}
	return out
}
func (w *world) topic() string    { return pick(w, "a", "a", "a", "b", "b", "b", "unknown") }
func (w *world) partition() int32 { return pick[int32](w, 0, 0, 0, 1) }
func (w *world) partitions() []int32 {
	return []int32{w.partition(), w.partition()}[:1+w.IntN(2)]
}
func (w *world) ref(id int32) controller.BrokerRef {
	if b, ok := w.s.Image.Broker(id); ok && !w.one(20) {
		return controller.BrokerRef{ID: id, Epoch: b.Epoch}
	}
	return controller.BrokerRef{ID: id, Epoch: 1000}
}
func (w *world) ranges(odd bool) []image.FeatureRange {
	v := []image.FeatureRange{{Name: image.FeatureMetadata, Min: 7, Max: 30}, {Name: image.FeatureELR, Max: 1},
		{Name: image.FeatureGroup, Max: 2}, {Name: image.FeatureKRaft, Max: 1}}
	if i := w.IntN(4); odd && w.one(2) {
		v = slices.Delete(v, i, i+1)
	} else if odd {
		v[i].Min, v[i].Max = pick[int16](w, 0, 1, v[i].Max), pick(w, 0, v[i].Max-1, v[i].Max)
	} else if w.wide {
		v[0].Min, v[0].Max = 1, 32
	}
	return v
}

func (w *world) register(id int32) {
	q := &kmsg.BrokerRegistrationRequest{Version: pick[int16](w, 2, 3, 4, 4), ClusterID: "c", BrokerID: id,
		IncarnationID: uuid.Random(w), PreviousBrokerEpoch: -1, Rack: pick(w, nil, new("r")),
		LogDirs:   [][16]byte{dirOf(id, 2), dirOf(id, pick(w, 1, 1, 1, 3))}[w.IntN(2):],
		Listeners: []kmsg.BrokerRegistrationRequestListener{{Name: "L", Host: "h", Port: pick[uint16](w, 1, 1, 1, 2)}}}
	if b, ok := w.s.Image.Broker(id); ok {
		q.PreviousBrokerEpoch, q.IncarnationID = pick(w, -1, b.Epoch), pick(w, q.IncarnationID, q.IncarnationID, b.Incarnation)
	}
	for _, f := range w.ranges(w.one(5)) {
		q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	for range pick(w, 0, 0, 0, 0, 1, 3) { // several faults show the precedence
		switch w.IntN(8) {
		case 0:
			q.ClusterID = "other"
		case 1:
			q.BrokerID = -1
		case 2:
			q.IsMigratingZkBroker = true
		case 3:
			q.LogDirs = pick(w, nil, nil, nil, make([][16]byte, pick(w, 1000, 1001)))
		case 4:
			q.LogDirs = append(q.LogDirs, uuid.DirLost)
		case 5:
			q.LogDirs = append(q.LogDirs, q.LogDirs...)
		default:
			q.LogDirs = append(q.LogDirs, w.dirs(int32(w.IntN(4)))...)
		}
	}
	w.leaving[id] = false
	call(w, w.c.RegisterBroker, q)
}

func (w *world) heartbeat(id int32, plain bool) {
	ref := w.ref(id)
	q := &kmsg.BrokerHeartbeatRequest{Version: pick[int16](w, 1, 2), BrokerID: id, BrokerEpoch: ref.Epoch,
		CurrentMetadataOffset: w.s.NextOffset - 1, WantShutdown: w.leaving[id]}
	if !plain {
		q.WantFence, q.WantShutdown = w.one(5), w.one(4) != w.leaving[id]
		w.leaving[id] = q.WantShutdown && !q.WantFence
		q.CurrentMetadataOffset = pick(w, -1, ref.Epoch-1, ref.Epoch, w.s.NextOffset-2, w.s.NextOffset-1, w.s.NextOffset-1)
		if w.one(5) {
			q.OfflineLogDirs = w.dirs(id)
		}
		if w.one(5) {
			q.CordonedLogDirs = w.dirs(id)
		}
	}
	call(w, w.c.Heartbeat, q)
}

func (w *world) tick() {
	due := w.c.NextTick()
	w.s.NowMs += pick[int64](w, 0, 1, 400, 1000, 1000, 3000, 4500, 9000)
	w.say("TICK", w.s.NowMs)
	if w.one(4) {
		w.c.DiscountPause(max(due, w.s.NowMs-3000), w.s.NowMs)
	}
	r := w.c.Tick(w.s)
	w.result(r)
	for _, probe := range r.Probes {
		reports := make([]logend.Report, len(probe.Partitions))
		for i := range reports {
			reports[i].End.Offset = int64(w.IntN(4))
		}
		w.say("PROBED", []any{probe.Broker.ID, reports})
		w.result(w.c.Probed(w.s, probe, reports))
	}
}

func (w *world) growISR() {
	id := image.PartitionID{Topic: topicIDs[w.topic()], Partition: w.partition()}
	p := w.s.Image.Partition(id)
	if p == nil || p.Leader < 0 {
		return
	}
	x := kmsg.AlterPartitionRequestTopicPartition{Partition: id.Partition, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
	for _, r := range p.Replicas {
		if o, ok := w.s.Image.Broker(r); r == p.Leader || ok && o.Active() && !w.one(5) {
			x.NewISR = append(x.NewISR, r)
		}
	}
	call(w, w.c.AlterPartition, &kmsg.AlterPartitionRequest{Version: 2, BrokerID: p.Leader, BrokerEpoch: w.ref(p.Leader).Epoch,
		Topics: []kmsg.AlterPartitionRequestTopic{{TopicID: id.Topic, Partitions: []kmsg.AlterPartitionRequestTopicPartition{x}}}})
}

func (w *world) reassign() {
	q := &kmsg.AlterPartitionAssignmentsRequest{Version: 1, AllowReplicationFactorChange: !w.one(4)}
	list := &kmsg.ListPartitionReassignmentsRequest{}
	for range 1 + w.IntN(2) {
		t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: w.topic()}
		for _, i := range w.partitions() {
			target := pick(w, nil, nil, w.some(), w.some(), pick(w, []int32{}, append(w.some(), 9, 1)))
			t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: i, Replicas: target})
		}
		q.Topics = append(q.Topics, t)
		if w.one(2) {
			list.Topics = append(list.Topics, kmsg.ListPartitionReassignmentsRequestTopic{Topic: w.topic(), Partitions: w.partitions()})
		}
	}
	call(w, w.c.AlterPartitionReassignments, q)
	call(w, w.c.ListPartitionReassignments, list)
}

func (w *world) updateFeatures() {
	q := &kmsg.UpdateFeaturesRequest{Version: int16(w.IntN(3)), ValidateOnly: w.one(6)}
	for range pick(w, 0, 1, 1, 1, 2, 2, 3) {
		u := kmsg.UpdateFeaturesRequestFeatureUpdate{AllowDowngrade: w.one(2), UpgradeType: pick[int8](w, 0, 1, 1, 1, 1, 1, 2, 2, 3, 3, 4),
			Feature: pick(w, image.FeatureELR, image.FeatureELR, image.FeatureGroup, image.FeatureKRaft, "unknown"), MaxVersionLevel: pick[int16](w, -1, 0, 0, 1, 1, 1, 2)}
		if now := w.s.Image.Features().Metadata; w.one(3) {
			u.Feature, u.MaxVersionLevel = image.FeatureMetadata, pick(w, now-1, now+1, 23, 30, int16(w.IntN(34)))
		}
		q.FeatureUpdates = append(q.FeatureUpdates, u)
	}
	w.s.Quorum = controller.Quorum{Voters: pick(w, []int32{0}, []int32{0}, []int32{0}, []int32{2, 0, 1}), KRaftVersion: int16(w.IntN(2))}
	w.say("quorum", w.s.Quorum)
	call(w, w.c.UpdateFeatures, q)
}

func (w *world) assign(id int32) {
	q := &kmsg.AssignReplicasToDirsRequest{BrokerID: id, BrokerEpoch: w.ref(id).Epoch}
	for _, dir := range w.dirs(id) {
		t := kmsg.AssignReplicasToDirsRequestDirectoryTopic{TopicID: topicIDs[w.topic()]}
		for _, i := range w.partitions() {
			t.Partitions = append(t.Partitions, kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{Partition: i})
		}
		q.Directories = append(q.Directories, kmsg.AssignReplicasToDirsRequestDirectory{ID: pick(w, dir, dir, dir, uuid.DirLost),
			Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{t}})
	}
	call(w, w.c.AssignReplicasToDirs, q)
}

func (w *world) event() {
	id := int32(w.IntN(4))
	_, registered := w.s.Image.Broker(id)
	switch k := w.IntN(100); {
	case k < 13 || !registered && w.one(2):
		w.register(id)
	case k < 31:
		w.heartbeat(id, false)
	case k < 40:
		for _, id := range w.some() {
			w.heartbeat(id, true)
		}
	case k < 51:
		w.tick()
	case k < 55:
		dead := []controller.BrokerRef{w.ref(id), w.ref(int32(w.IntN(4)))}[:1+w.IntN(2)]
		w.say("DEAD", dead)
		w.result(w.c.FenceDead(w.s, dead))
	case k < 58:
		silent := []controller.SilentBroker{{BrokerRef: w.ref(id), AtMs: w.s.NowMs - pick[int64](w, 0, 0, 1)}}
		w.say("SILENT", silent)
		w.result(w.c.FenceSilent(w.s, silent))
	case k < 60:
		call(w, w.c.UnregisterBroker, &kmsg.UnregisterBrokerRequest{BrokerID: id})
	case k < 63:
		w.say("FAILOVER", nil)
		w.c.Deactivate()
		w.result(w.c.Activate(w.s))
	case k < 69:
		w.growISR()
	case k < 77:
		w.reassign()
	case k < 85:
		q := &kmsg.ElectLeadersRequest{Version: 2, ElectionType: pick[int8](w, 0, 0, 0, 1, 1, 1, 1, 2)}
		for range w.IntN(3) {
			q.Topics = append(q.Topics, kmsg.ElectLeadersRequestTopic{Topic: w.topic(), Partitions: w.partitions()})
		}
		if q.Topics == nil && w.one(8) {
			q.Topics = []kmsg.ElectLeadersRequestTopic{}
		}
		call(w, w.c.ElectLeaders, q)
	case k < 91:
		w.assign(id)
	case k < 98:
		w.updateFeatures()
	default:
		q := &kmsg.ControllerRegistrationRequest{ControllerID: id, Listeners: []kmsg.ControllerRegistrationRequestListener{{Name: "C", Host: "h", Port: 3}}}
		for _, f := range w.ranges(w.one(2)) {
			q.Features = append(q.Features, kmsg.ControllerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
		}
		call(w, w.c.RegisterController, q)
	}
}

// cluster returns the records of four unfenced brokers and three partitions.
func (w *world) cluster(f image.Features) (recs []records.Versioned) {
	for id := range int32(4) {
		b := &image.Broker{ID: id, Epoch: w.s.NextOffset + int64(id), Features: w.ranges(false), Endpoints: []image.Endpoint{{Name: "L", Host: "h", Port: 1}}}
		if f.Directories() {
			b.Dirs = []uuid.UUID{dirOf(id, 1), dirOf(id, 2)}[:1+w.IntN(2)]
		}
		recs = append(recs, b.Record(f))
	}
	for n, name := range []string{"a", "b"} {
		t := image.Resource{Type: image.ResourceTopic, Name: name}
		recs = append(recs, records.Versioned{Record: &records.TopicRecord{Name: name, TopicID: topicIDs[name]}},
			image.ConfigRecord(t, "min.insync.replicas", new(pick(w, "1", "2"))),
			image.ConfigRecord(t, "unclean.leader.election.enable", new(pick(w, "true", "false", "false"))))
		for i := range int32(2 - n) {
			v := w.some()
			p := &records.PartitionRecord{TopicID: topicIDs[name], PartitionID: i, Replicas: v, ISR: v[:1+w.IntN(len(v))]}
			if p.Leader = pick(w, p.ISR...); w.one(5) {
				p.AddingReplicas = v[:1+w.IntN(len(v))]
			}
			for _, b := range v {
				if f.Directories() {
					p.Directories = append(p.Directories, dirOf(b, 1))
				}
			}
			recs = append(recs, records.Versioned{Record: p, Version: f.PartitionVersion()})
		}
	}
	return append(recs, image.ConfigRecord(image.Resource{Type: image.ResourceBroker, Name: pick(w, "", "1")}, "min.insync.replicas", new("1")))
}

func play(seed int, out io.Writer) {
	defer func() {
		if p := recover(); p != nil {
			panic(fmt.Sprint("seed ", seed, ": ", p))
		}
	}()
	w := &world{Source: rng.New(uint64(seed)), w: out, s: controller.Step{NowMs: 1e9, Image: image.New(), Rand: rng.New(1)}}
	w.wide = w.one(2)
	mv := pick(w, int16(7+w.IntN(24)), 30)
	w.apply(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: mv}})
	if mv >= image.MetadataELR && !w.one(4) {
		w.apply(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureELR, FeatureLevel: 1}})
	}
	w.apply(w.cluster(w.s.Image.Features())...)
	o := controller.Options{ClusterID: "c", BrokerHere: w.one(2), FastDetection: w.one(2), SessionTimeoutMs: 9000, UncleanIntervalMs: 5000,
		RebalanceIntervalMs: pick[int64](w, 0, 4000, 1e6), RebalanceAfterReturnMs: 1000, Supported: w.ranges(w.one(10)), Config: noDefaults{}}
	w.say("OPTIONS", o)
	w.c = controller.New(o)
	w.result(w.c.Activate(w.s))
	for range 40 {
		w.event()
	}
}
