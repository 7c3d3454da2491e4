package image

import (
	"testing"

	"weir/internal/common/protocol/records"
)

func TestImagesOfADeltaStayAsTheyWere(t *testing.T) {
	const partitions = 2*chunkSize + 1
	base := manyPartitions(t, 1, partitions)
	topic, _ := base.Topic("t0000")
	d := NewDelta(base)
	elect := func(leader int32) {
		for i := range int32(partitions) {
			r := records.NewPartitionChangeRecord()
			r.TopicID, r.PartitionID, r.Leader = topic.ID, i, leader
			replayAll(t, d, records.Versioned{Record: &r, Version: 2})
		}
	}
	elect(2)
	second := d.Image()
	elect(3)
	replayAll(t, d, records.Versioned{Record: new(records.NewBeginTransactionRecord())})
	elect(1)
	replayAll(t, d, records.Versioned{Record: new(records.NewAbortTransactionRecord())})
	for n, img := range []*Image{base, second, d.Image()} {
		now, _ := img.Topic(topic.Name)
		var next int32
		for i, p := range now.Partitions() {
			if q, _ := now.Partition(i); i != next || q != p || p.Leader != int32(n+1) {
				t.Fatalf("image %d, partition %d at position %d: %+v", n, i, next, p)
			}
			next++
		}
		if wrong := img.checkIndex(); wrong != "" {
			t.Errorf("image %d: %s", n, wrong)
		}
		if next != partitions || now.NumPartitions() != partitions {
			t.Errorf("image %d lists %d of %d partitions", n, next, now.NumPartitions())
		}
	}
	for _, i := range []int32{-chunkSize, -1, partitions, 1 << 30} {
		if _, ok := topic.Partition(i); ok {
			t.Errorf("partition %d exists", i)
		}
	}
}
