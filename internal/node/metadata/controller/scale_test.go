package controller

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// commit applies a result without printing it.
func (e *env) commit(r Result) {
	d := image.NewDelta(e.img)
	e.offset += int64(len(replay(d, nil, r.Records)))
	e.img = d.Apply(image.Provenance{Offset: e.offset - 1})
}

// newLargeCluster returns 100 brokers with topics of 1,000 partitions and three replicas, and each broker's heartbeat.
func newLargeCluster(b *testing.B, topics int) (e *env, heartbeats []*kmsg.BrokerHeartbeatRequest) {
	e = newEnv(30, true)
	e.commit(e.core.Activate(e.step()))
	for id := int32(1); id <= 100; id++ {
		req := &kmsg.BrokerRegistrationRequest{
			BrokerID:      id,
			ClusterID:     e.o.ClusterID,
			IncarnationID: uuid.Random(e.dice),
			LogDirs:       [][16]byte{uuid.Random(e.dice)},
		}
		for _, f := range supported() {
			req.Features = append(req.Features,
				kmsg.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
		}
		heartbeat := &kmsg.BrokerHeartbeatRequest{Version: 2, BrokerID: id, BrokerEpoch: e.offset, CurrentMetadataOffset: e.offset}
		e.commit(e.core.RegisterBroker(e.step(), req))
		e.commit(e.core.Heartbeat(e.step(), heartbeat))
		heartbeats = append(heartbeats, heartbeat)
	}
	for i := range topics {
		topic := kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("t", i), NumPartitions: 1000, ReplicationFactor: 3}
		e.commit(e.core.CreateTopics(e.step(), &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{topic}}))
	}
	if n := e.img.NumPartitions(); n != 1000*topics {
		b.Fatalf("%d partitions", n)
	}
	return e, heartbeats
}

// BenchmarkLargeCluster measures the controller's loop, without network and disk.
func BenchmarkLargeCluster(b *testing.B) {
	e, heartbeats := newLargeCluster(b, 200)
	b.Run("one second of heartbeats", func(b *testing.B) {
		for b.Loop() {
			for i := range 10 * len(heartbeats) {
				if res := e.core.Heartbeat(e.step(), heartbeats[i%len(heartbeats)]); res.Err != nil {
					b.Fatal(res.Err)
				}
				e.core.NextTick()
			}
		}
	})
	// The records are decided, encoded and applied to the image.
	b.Run("failover", func(b *testing.B) {
		healthy := e.img
		silent := []SilentBroker{{BrokerRef: BrokerRef{1, heartbeats[0].BrokerEpoch}, AtMs: e.nowMs}}
		var res Result
		var encoded []byte
		for b.Loop() {
			e.img, encoded = healthy, nil
			res = e.core.FenceSilent(e.step(), silent)
			for _, r := range res.Records {
				encoded = records.AppendMetadata(encoded, r)
			}
			e.commit(res)
		}
		if active(e.img, 1) || len(inISR(e.img, 1)) > 0 {
			b.Fatal("the broker is not fenced")
		}
		b.ReportMetric(float64(len(res.Records)), "records")
		b.ReportMetric(float64(len(encoded)), "log-bytes")
	})
}

// BenchmarkTakeover measures a new controller with a million partitions, until it has heard from every broker.
func BenchmarkTakeover(b *testing.B) {
	e, heartbeats := newLargeCluster(b, 1000)
	takeOver := func(b *testing.B) {
		for b.Loop() {
			e.core = New(e.o)
			e.commit(e.core.Activate(e.step()))
			e.commit(e.core.Tick(e.step()))
			for _, heartbeat := range heartbeats {
				if res := e.core.Heartbeat(e.step(), heartbeat); res.Err != nil || len(res.Records) > 0 {
					b.Fatalf("%d records; %v", len(res.Records), res.Err)
				}
			}
		}
	}
	b.Run("all are willing", takeOver)

	heartbeats[0].UnknownTags.Set(meaning.AvoidLeadingTag, nil)
	e.commit(e.core.Heartbeat(e.step(), heartbeats[0]))
	if isLeader(e.img, heartbeats[0].BrokerID) {
		b.Fatal("the broker has not given way")
	}
	b.Run("one has given way", takeOver)
}
