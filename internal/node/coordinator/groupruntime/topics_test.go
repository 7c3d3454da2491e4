package groupruntime

import (
	"fmt"
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// changeImage returns the image that follows img.
func changeImage(t *testing.T, img *image.Image, changes ...records.Metadata) (*image.Image, *image.Delta) {
	t.Helper()
	d := image.NewDelta(img)
	for _, r := range changes {
		if err := d.Replay(records.Versioned{Record: r}); err != nil {
			t.Fatal(err)
		}
	}
	return d.Apply(image.Provenance{Offset: img.Offset + 1}), d
}

func idOfTopic(name string) (id uuid.UUID) {
	copy(id[:], name)
	return id
}

// creating returns the records of a topic with one partition.
func creating(name string) []records.Metadata {
	return []records.Metadata{
		&records.TopicRecord{Name: name, TopicID: idOfTopic(name)},
		&records.PartitionRecord{TopicID: idOfTopic(name), Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1},
	}
}

func TestGroupsLookAtTopicsOnlyAfterAChangeOfLayout(t *testing.T) {
	id := idOfTopic("t")
	v := newTopicView(image.New())
	for _, c := range []struct {
		record  records.Metadata
		changes bool
	}{
		{creating("t")[0], true},
		{creating("t")[1], true},
		{&records.PartitionChangeRecord{TopicID: id, Leader: 2, ISR: []int32{2}}, false},
		{&records.PartitionChangeRecord{TopicID: id, Leader: 2, Replicas: []int32{2}, Directories: []uuid.UUID{{}}}, true},
		{&records.RegisterBrokerRecord{BrokerID: 2, Rack: new("a")}, true},
		{&records.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 1, Rack: new("a")}, false},
		{&records.RemoveTopicRecord{TopicID: id}, true},
	} {
		next := v.next(changeImage(t, v.image, c.record))
		if got := next.changedAt != v.changedAt; got != c.changes {
			t.Errorf("%+v counts as a change: %t", c.record, got)
		}
		v = next
	}
}

func TestCreatedTopicsAreRememberedWithinABound(t *testing.T) {
	v := newTopicView(image.New())
	for i := range 3 * minCreated {
		name := fmt.Sprint("t", i)
		v = v.next(changeImage(t, v.image, creating(name)...))
		if got, known := v.createdAfter(v.image.Offset - 1); !known || !slices.Equal(got, []string{name}) {
			t.Fatalf("after creating %s the new topics are %v, known %t", name, got, known)
		}
		v = v.next(changeImage(t, v.image, &records.RemoveTopicRecord{TopicID: idOfTopic(name)}))
	}
	if _, known := v.createdAfter(0); known || len(v.created) > 2*minCreated {
		t.Errorf("%d creations are remembered; all are said to be known: %t", len(v.created), known)
	}
}
