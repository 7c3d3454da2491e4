package api

import (
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

func TestPartitionRowsAreSharedOnlyWhereTheyAreEqual(t *testing.T) {
	r := newRig(t, 1, 1, 2)
	for id := range int32(2) {
		b := records.NewRegisterBrokerRecord()
		b.BrokerID, b.Fenced = id+1, false
		b.EndPoints = []records.RegisterBrokerRecordEndPoint{{Name: "A", Host: "h", Port: 1}}
		r.change(records.Versioned{Record: &b})
	}
	var cache rowCache
	var inUse []*sharedRows
	var gone int32
	expect := func(listener string, version int16, leader int32, want error) *kmsg.MetadataResponseTopicPartition {
		t.Helper()
		img := r.images.Image()
		shared := cache.lookup(img, func(b *image.Broker) bool { return b.ID == gone })
		inUse = append(inUse, shared)
		d := describing{img: img, listener: listener, version: version, gone: shared.isGone, shared: shared}
		topic, _ := img.TopicByID(rigTopic)
		row := &d.topic(topic).Partitions[0]
		if row.Leader != leader || row.ErrorCode != code(want) {
			t.Errorf("got %+v, want leader %d and %v", row, leader, want)
		}
		return row
	}
	if expect("A", 12, 1, nil) != expect("A", 9, 1, nil) {
		t.Error("the rows were built twice")
	}
	expect("B", 12, -1, kerr.ListenerNotFound)
	expect("B", 5, -1, kerr.LeaderNotAvailable)
	gone = 1
	expect("A", 12, -1, kerr.LeaderNotAvailable)
	gone = 0
	expect("A", 12, 1, nil)
	fenced := records.NewRegisterBrokerRecord()
	fenced.BrokerID, fenced.Fenced = 1, true
	r.change(records.Versioned{Record: &fenced})
	expect("A", 12, -1, kerr.LeaderNotAvailable)
	runtime.KeepAlive(inUse)
}
