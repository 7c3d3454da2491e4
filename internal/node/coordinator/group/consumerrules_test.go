package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/pattern"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/metadata/image"
)

// subscriptionFrom returns the protocol metadata of a join command.
func (s *sim) subscriptionFrom(a args) []byte {
	if raw := a.opt("raw"); raw != nil {
		return []byte(*raw)
	}
	if a.opt("own") == nil {
		return subscribing(a.get("topics", "t"))
	}
	m := kmsg.ConsumerMemberMetadata{Version: 3, Topics: words(a.get("topics", "t")), Rack: a.opt("rack")}
	for _, owned := range s.owning("", a.kv["own"]) {
		t, _ := s.image.TopicByID(owned.TopicID)
		row := kmsg.ConsumerMemberMetadataOwnedPartition{Topic: t.Name, Partitions: owned.Partitions}
		m.OwnedPartitions = append(m.OwnedPartitions, row)
	}
	return m.AppendTo(nil)
}

// store appends a record that only another version or a compacted log would hold.
func (s *sim) store(a args, kind string) {
	r := consumer.Record{Group: a.get("group", "g"), Of: a.get("id", "")}
	switch kind {
	case "partition-metadata":
		r.Kind, r.Value = consumer.KindPartitionMetadata, &records.ConsumerGroupPartitionMetadataValue{}
	case "member":
		r.Kind, r.Value = consumer.KindMember, &records.ConsumerGroupMemberMetadataValue{ServerAssignor: a.opt("assignor")}
	case "member-tombstone":
		r.Kind = consumer.KindMember
	case "current":
		v := records.NewConsumerGroupCurrentMemberAssignmentValue()
		v.MemberEpoch, v.State = int32(a.num("epoch", 0)), int8(a.num("state", 0))
		for _, t := range s.owning("", a.get("own", "none")) {
			row := records.NewConsumerGroupCurrentMemberAssignmentValueTopicPartitions()
			row.TopicID, row.Partitions = t.TopicID, t.Partitions
			v.AssignedPartitions = append(v.AssignedPartitions, row)
		}
		r.Kind, r.Value = consumer.KindCurrent, &v
	default:
		a.Fatalf("unknown record kind %s", kind)
	}
	batch := []Record{{Producer: noProducer, Consumer: &r}}
	s.log, s.state = append(s.log, batch), s.state.Apply(s.end, batch)
	s.end++
}

// checkTxnCommit prints the response to a transactional commit of t-0, without storing it.
func (s *sim) checkTxnCommit(a args) {
	q := kmsg.NewPtrTxnOffsetCommitRequest()
	q.Version, q.Group, q.MemberID, q.Generation = 3, a.get("group", "g"), a.get("id", ""), int32(a.num("epoch", -1))
	q.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", TopicID: topicID(s.image, "t"), Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}}
	r := s.core.TxnCommit(s.now0(), q, 0, nil).Answers[0].Response.(*kmsg.TxnOffsetCommitResponse)
	s.printf("%s\n", errorName(r.Topics[0].Partitions[0].ErrorCode))
}

func TestPatternLimits(t *testing.T) {
	long, group := strings.Repeat("t", pattern.MaxLength+1), "(?:"+strings.Repeat("t", 300)+")"
	const accepted, tooLarge = "beat ok", "` is not a valid regular expression: expression too large."
	for _, c := range []struct{ pattern, want string }{
		{strings.Repeat(strings.Repeat("t", 249)+"|", 130) + "t", accepted},
		{long, "SubscribedTopicRegex is not a valid regular expression: it is longer than 32767 bytes."},
		{"(?:topic){1000}", accepted},
		{group + "{900}", group + "{900}" + tooLarge},
		{group + "{900,}", group + "{900,}" + tooLarge},
		{`\pL{50}`, accepted},
		{`\pL{900}`, `\pL{900}` + tooLarge},
	} {
		s := newSim()
		s.beat(args{T: t, kv: map[string]string{"regex": c.pattern}}, "a")
		if !strings.Contains(s.out.String(), c.want) {
			t.Errorf("%.40s: got %.500s, want %s", c.pattern, &s.out, c.want)
		}
	}
}

func TestSubscriptionLimit(t *testing.T) {
	s := newSim()
	s.beat(args{T: t, kv: map[string]string{"topics": "t"}}, "a")
	tooMany := map[string]string{"topics": strings.Repeat("t,", 100_000) + "t", "id": "b"}
	s.beat(args{T: t, kv: tooMany}, "b")
	s.join(args{T: t, kv: tooMany}, "b")
	if strings.Count(s.out.String(), "INVALID_REQUEST") != 2 {
		t.Errorf("want both requests refused:\n%s", &s.out)
	}
}

// expireMembers checks that every member of a consumer group has a session that ends.
func (s *sim) expireMembers() error {
	s.after(time.Hour)
	for id, g := range s.state.Consumers() {
		if g.Size() > 0 {
			return fmt.Errorf("group %s has %d members after an hour of silence", id, g.Size())
		}
	}
	return nil
}

func TestMemberExpiresAfterLateDowngrade(t *testing.T) {
	s := newSim()
	s.runScript(t, "topic t partitions=2; beat n topics=t; join a v=3 topics=t session=10000")
	q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	q.Version, q.Group, q.MemberID, q.MemberEpoch = 1, "g", "n", consumer.LeaveEpoch
	downgrade := s.core.ConsumerHeartbeat(s.now0(), q, classic.Client{}, s.waiter("n"))
	s.step(func(Step) Result { return Result{Records: downgrade.Records} })
	s.runScript(t, "join a v=3 topics=t session=10000")
	assign := s.core.Sync(s.now0(), &kmsg.SyncGroupRequest{Group: "g", MemberID: s.ids["a"], Generation: s.gens["a"]}, s.waiter("a"))
	s.after(11 * time.Second) // the session runs out while the sync is held
	s.step(func(st Step) Result { return downgrade.Then(st, kerr.CoordinatorNotAvailable) })
	s.step(func(Step) Result { return assign })
	if got := s.runScript(t, "after 9s; list"); !strings.Contains(got, "Stable") {
		t.Fatalf("the member got no new session: %s", got)
	}
	if got := s.runScript(t, "after 1s; list"); !strings.Contains(got, "Empty") {
		t.Errorf("the member outlived its session: %s", got)
	}
}

// topicID returns the id of a topic, or zero if it does not exist.
func topicID(img *image.Image, name string) [16]byte {
	t, ok := img.Topic(name)
	if !ok {
		return [16]byte{}
	}
	return t.ID
}
