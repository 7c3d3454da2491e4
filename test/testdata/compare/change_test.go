package controller_test

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"hash/fnv"
	"io"
	"os"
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
	topicID  = uuid.UUID{0: 1}
)

func TestCompare(t *testing.T) {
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

// Every event gets a newly activated Core at the same instant, so no session ever times out.
type world struct {
	*rng.Source
	w io.Writer
	s controller.Step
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
func (w *world) p() *image.Partition { return w.s.Image.Partition(image.PartitionID{Topic: topicID}) }
func (w *world) apply(recs ...records.Versioned) {
	if len(recs) == 0 {
		return
	}
	d := image.NewDelta(w.s.Image)
	for _, v := range recs {
		w.say("  record", v)
		if _, ok := v.Record.(*records.PartitionChangeRecord); ok {
			w.hash(records.AppendMetadata(nil, v))
		}
		if err := d.Replay(v); err != nil {
			panic(err)
		}
		w.s.NextOffset++
	}
	w.s.Image = d.Apply(image.Provenance{Offset: w.s.NextOffset - 1})
}
func call[Q kmsg.Request](w *world, f func(controller.Step, Q) controller.Result, q Q) {
	w.say("REQUEST", q)
	r := f(w.s, q)
	w.apply(r.Records...)
	if q.Key() != 62 && q.Key() != 63 {
		w.say("  response", r.Response)
		w.hash(r.Response.(kmsg.Response).AppendTo(nil))
	}
}
func dirOf(b int32, n int) uuid.UUID { return uuid.UUID{0: 0xd, 14: byte(b), 15: byte(n)} }
func (w *world) some() []int32 {
	v := []int32{0, 1, 2, 3, 4}
	w.Shuffle(5, func(i, j int) { v[i], v[j] = v[j], v[i] })
	return slices.Clip(v[:pick(w, 1, 2, 2, 3, 3, 4)])
}
func (w *world) configure() {
	t := image.Resource{Type: image.ResourceTopic, Name: "t"}
	w.apply(image.ConfigRecord(t, "min.insync.replicas", new(pick(w, "1", "2", "2", "3"))), image.ConfigRecord(t, "unclean.leader.election.enable", new(pick(w, "true", "false"))))
}
func (w *world) level(name string, l int16) {
	w.apply(records.Versioned{Record: &records.FeatureLevelRecord{Name: name, FeatureLevel: l}})
}
func beat(b *image.Broker) *kmsg.BrokerHeartbeatRequest {
	return &kmsg.BrokerHeartbeatRequest{Version: 1, BrokerID: b.ID, BrokerEpoch: b.Epoch, CurrentMetadataOffset: 1 << 40}
}
func (w *world) event() {
	c := controller.New(controller.Options{NodeID: 99, SessionTimeoutMs: 1e6, UncleanIntervalMs: 1000, RebalanceIntervalMs: 1, Config: noDefaults{}})
	c.Activate(w.s)
	p := w.p()
	w.say("STORED", p)
	id := pick(w, int32(w.IntN(5)), pick(w, p.Replicas...), pick(w, p.Replicas...), max(p.Leader, 0))
	for b := range w.s.Image.Brokers() {
		if b.Fenced && b.ID != id && w.one(4) {
			q := beat(b)
			q.WantFence = true
			w.say("starting", b.ID)
			c.Heartbeat(w.s, q)
		}
	}
	b, ok := w.s.Image.Broker(id)
	switch k := w.IntN(100); {
	case !ok || k < 9:
		q := &kmsg.BrokerRegistrationRequest{Version: 4, BrokerID: id, IncarnationID: uuid.Random(w), PreviousBrokerEpoch: -1,
			LogDirs:  [][16]byte{dirOf(id, pick(w, 1, 1, 1, 3)), dirOf(id, 2)}[:1+w.IntN(2)],
			Features: []kmsg.BrokerRegistrationRequestFeature{{Name: image.FeatureMetadata, MaxSupportedVersion: 99}, {Name: image.FeatureELR, MaxSupportedVersion: 1}}}
		if ok && w.one(3) {
			q.PreviousBrokerEpoch = b.Epoch
		}
		c.Deactivate() // no session stands in the way
		call(w, c.RegisterBroker, q)
	case k < 20:
		w.say("DEAD", id)
		w.apply(c.FenceDead(w.s, []controller.BrokerRef{{ID: id, Epoch: b.Epoch}}).Records...)
	case k < 42:
		q := beat(b)
		if !b.Fenced {
			if q.WantShutdown = w.one(10); !q.WantShutdown && len(b.Dirs) > 1 && w.one(4) {
				q.OfflineLogDirs = [][16]byte{pick(w, b.Dirs...)}
			}
		}
		call(w, c.Heartbeat, q)
	case k < 44:
		call(w, c.UnregisterBroker, &kmsg.UnregisterBrokerRequest{BrokerID: id})
	case k < 60:
		if b, ok = w.s.Image.Broker(p.Leader); !ok {
			return
		}
		x := kmsg.AlterPartitionRequestTopicPartition{LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
		for _, r := range p.Replicas {
			if o, ok := w.s.Image.Broker(r); r == p.Leader || ok && o.Active() && !w.one(3) {
				x.NewISR = append(x.NewISR, r)
			}
		}
		if p.Recovering && w.one(3) {
			x.LeaderRecoveryState = 1
		}
		call(w, c.AlterPartition, &kmsg.AlterPartitionRequest{Version: 2, BrokerID: b.ID, BrokerEpoch: b.Epoch, Topics: []kmsg.AlterPartitionRequestTopic{{TopicID: topicID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{x}}}})
	case k < 75:
		call(w, c.AlterPartitionReassignments, &kmsg.AlterPartitionAssignmentsRequest{Version: 1, AllowReplicationFactorChange: !w.one(8), Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: pick(w, nil, w.some())}}}}})
	case k < 82:
		call(w, c.ElectLeaders, &kmsg.ElectLeadersRequest{Version: 2, ElectionType: int8(w.IntN(2))})
		if w.one(2) {
			return
		}
		fallthrough
	case k < 89:
		s := w.s
		s.NowMs += int64(w.IntN(2))
		w.say("TICK, with preferred elections:", s.NowMs > w.s.NowMs)
		r := c.Tick(s)
		w.apply(r.Records...)
		s.Image = w.s.Image
		for _, probe := range r.Probes {
			end := logend.End{Offset: int64(w.IntN(4))}
			w.say("log end", []int64{int64(probe.Broker.ID), end.Offset})
			c.Probed(s, probe, []logend.Report{{End: end}})
		}
		w.apply(c.Tick(s).Records...)
	case k < 96:
		call(w, c.AssignReplicasToDirs, &kmsg.AssignReplicasToDirsRequest{BrokerID: id, BrokerEpoch: b.Epoch, Directories: []kmsg.AssignReplicasToDirsRequestDirectory{{ID: pick(w, slices.Concat(b.Dirs, b.Dirs, []uuid.UUID{uuid.DirLost})...), Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{TopicID: topicID, Partitions: make([]kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition, 1)}}}}})
	case k < 98:
		w.configure()
	default:
		w.level(image.FeatureMetadata, 30)
		w.level(image.FeatureELR, int16(w.IntN(2)))
	}
}

func play(seed int, out io.Writer) {
	defer func() {
		if p := recover(); p != nil {
			panic(fmt.Sprint("seed ", seed, ": ", p))
		}
	}()
	w := &world{Source: rng.New(uint64(seed)), w: out, s: controller.Step{NowMs: 1e9, Image: image.New(), Rand: rng.New(1)}}
	mv := pick[int16](w, 11, 14, 20, 30, 30, 30)
	if w.level(image.FeatureMetadata, mv); mv == 30 {
		w.level(image.FeatureELR, 1)
	}
	f := w.s.Image.Features()
	for id := range int32(5) {
		b := &image.Broker{ID: id, Epoch: w.s.NextOffset}
		if f.Directories() {
			b.Dirs = []uuid.UUID{dirOf(id, 1), dirOf(id, 2)}[:1+w.IntN(2)]
		}
		w.apply(b.Record(f))
	}
	v := w.some()
	p := &records.PartitionRecord{TopicID: topicID, Replicas: v, ISR: v[:1+w.IntN(len(v))], Leader: v[0]}
	if f.ELR() && w.one(3) { // as Kafka may leave it: unsorted, with former replicas
		p.EligibleLeaderReplicas = slices.DeleteFunc(w.some(), func(b int32) bool { return slices.Contains(p.ISR, b) })
	}
	if n := w.IntN(len(v) + 1); w.one(4) {
		p.AddingReplicas, p.RemovingReplicas = v[:n], v[max(1, n-w.IntN(2)):]
	}
	for _, b := range v {
		if f.Directories() {
			p.Directories = append(p.Directories, dirOf(b, 1))
		}
	}
	w.apply(records.Versioned{Record: &records.TopicRecord{Name: "t", TopicID: topicID}}, records.Versioned{Record: p, Version: f.PartitionVersion()})
	w.configure()
	for i := range 50 {
		w.hash([]byte{byte(i)})
		w.event()
	}
}
