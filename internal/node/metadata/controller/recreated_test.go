package controller

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

func TestRecreatedTopicBeginsAboveItsFormerEpochs(t *testing.T) {
	e := newMirrorEnv(t)
	wantEpoch := func(name, mirrored string, want int32) {
		t.Helper()
		e.commit(e.core.DeleteTopics(e.step(), &kmsg.DeleteTopicsRequest{TopicNames: []string{name}}))
		id := e.create(name, mirrored, nil)
		for p := range int32(2) {
			if got := e.img.Partition(image.PartitionID{Topic: id, Partition: p}).LeaderEpoch; got != want {
				t.Errorf("%s-%d begins in epoch %d, want %d", name, p, got, want)
			}
		}
	}
	later := *e.img.Partition(image.PartitionID{Topic: e.own, Partition: 1})
	later.LeaderEpoch = 5
	record := later.Record(image.PartitionID{Topic: e.own, Partition: 1}, e.img.Features())
	e.commit(Result{Records: []records.Versioned{record}})

	wantEpoch("own", "", 6)
	wantEpoch("own", "", 7)
	wantEpoch("first", "", 0)
	wantEpoch("m", mirror.CreateValue("east", uuid.UUID{9}), 0)
}

func TestOnlyTheLatestDeletedTopicsAreRemembered(t *testing.T) {
	e := newMirrorEnv(t)
	topic, _ := e.img.Topic("own")
	var deleted deletedTopics
	for i := range 2*minDeletedTopics + 1 {
		renamed := *topic
		renamed.Name = fmt.Sprint(i)
		deleted.remember(&renamed)
	}
	for i, want := range map[int]int32{0: 0, minDeletedTopics: 1, 2 * minDeletedTopics: 1} {
		if got := deleted.firstEpoch(fmt.Sprint(i)); got != want {
			t.Errorf("topic %d begins in epoch %d, want %d", i, got, want)
		}
	}
}

func TestPartitionAddedToARecreatedTopicBeginsAboveItsFormerEpochs(t *testing.T) {
	e := newMirrorEnv(t)
	e.commit(e.core.DeleteTopics(e.step(), &kmsg.DeleteTopicsRequest{TopicNames: []string{"own"}}))
	id := e.create("own", "", nil)
	grow := []kmsg.CreatePartitionsRequestTopic{{Topic: "own", Count: 3}}
	e.commit(e.core.CreatePartitions(e.step(), &kmsg.CreatePartitionsRequest{Topics: grow}))
	if got := e.img.Partition(image.PartitionID{Topic: id, Partition: 2}).LeaderEpoch; got != 1 {
		t.Errorf("the added partition begins in epoch %d, want 1", got)
	}
}
