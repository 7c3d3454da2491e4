package controller

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// mirrorEnv has broker 1, the link "east", its mirror "m" and the ordinary topic "own", each with two partitions.
type mirrorEnv struct {
	*env
	t      *testing.T
	m, own uuid.UUID
}

func newMirrorEnv(t *testing.T) *mirrorEnv {
	e := &mirrorEnv{env: newEnv(30, true), t: t}
	e.commit(e.core.Activate(e.step()))
	e.join(1, true)
	e.must(e.link("east").Edits()...)
	e.m = e.create("m", mirror.CreateValue("east", uuid.UUID{9}), nil)
	e.own = e.create("own", "", nil)
	return e
}

func (e *mirrorEnv) join(id int32, mirrors bool, more ...image.FeatureRange) *Error {
	req := &kmsg.BrokerRegistrationRequest{BrokerID: id, ClusterID: e.o.ClusterID, IncarnationID: uuid.Random(e.dice), LogDirs: [][16]byte{dir(int(id), 0)}}
	features := append(supported(), more...)
	if mirrors {
		features = append(features, image.MirrorFeature())
	}
	for _, f := range features {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	heartbeat := &kmsg.BrokerHeartbeatRequest{Version: 2, BrokerID: id, BrokerEpoch: e.offset, CurrentMetadataOffset: e.offset}
	r := e.core.RegisterBroker(e.step(), req)
	if r.Err != nil && !slices.Contains(r.Warnings, r.Err.Message) {
		e.t.Errorf("not logged: %v", r.Err)
	}
	e.commit(r)
	e.commit(e.core.Heartbeat(e.step(), heartbeat))
	return r.Err
}

func (e *mirrorEnv) link(name string) *mirror.Link {
	source, err := mirror.NewSource([]string{"source.example:9092"}, map[string]string{"ssl.key.password": "secret"})
	if err != nil {
		e.t.Fatal(err)
	}
	return &mirror.Link{Name: name, Counter: 1, Topics: "m.*", SourceClusterID: "far", Source: source}
}

func (e *mirrorEnv) check(code int16, message *string, want *kerr.Error, text string) {
	e.t.Helper()
	got := ""
	if message != nil {
		got = *message
	}
	if kerr.TypedErrorForCode(code) != want || !strings.Contains(got, text) || strings.Contains(got, "secret") {
		e.t.Errorf("got %v: %s\nwant %v: %s", kerr.ErrorForCode(code), got, want, text)
	}
}

func (e *mirrorEnv) create(name, mirrored string, want *kerr.Error) uuid.UUID {
	e.t.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 2, ReplicationFactor: 1}
	if mirrored != "" {
		topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: mirror.CreateKey, Value: &mirrored}}
	}
	r := e.core.CreateTopics(e.step(), &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{topic}})
	e.commit(r)
	row := r.Response.(*kmsg.CreateTopicsResponse).Topics[0]
	e.check(row.ErrorCode, row.ErrorMessage, want, "")
	return row.TopicID
}

func (e *mirrorEnv) alter(broker string, want *kerr.Error, text string, edits ...mirror.Edit) {
	e.t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: broker}
	for _, x := range edits {
		kv := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: x.Key, Value: x.Value}
		if x.Value == nil {
			kv.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, kv)
	}
	s := e.step()
	s.WallMs = 1000 * e.offset
	r := e.core.IncrementalAlterConfigs(s, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}})
	row := r.Response.(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	if e.check(row.ErrorCode, row.ErrorMessage, want, text); want != nil && len(r.Records) > 0 || !r.Atomic {
		e.t.Errorf("%d records, atomic: %t", len(r.Records), r.Atomic)
	}
	e.commit(r)
}

func (e *mirrorEnv) must(edits ...mirror.Edit) { e.t.Helper(); e.alter("", nil, "", edits...) }

func (e *mirrorEnv) invalid(text string, edits ...mirror.Edit) {
	e.t.Helper()
	e.alter("", kerr.InvalidConfig, text, edits...)
}

// next returns the edits of a step of "m".
func (e *mirrorEnv) next(state mirror.State, change ...func(*mirror.Topic)) []mirror.Edit {
	t := e.img.Mirrors().Topic(e.m).Next(state)
	for _, f := range change {
		f(&t)
	}
	return t.Edits()
}

func cutAt(epoch int32, offsets ...int64) func(*mirror.Topic) {
	return func(t *mirror.Topic) {
		t.Cuts = nil
		for _, offset := range offsets {
			t.Cuts = append(t.Cuts, mirror.Cut{Offset: offset, Epoch: epoch})
		}
	}
}

func (e *mirrorEnv) end() {
	e.t.Helper()
	e.must(e.next(mirror.Stopping)...)
	e.must(e.next(mirror.Aborting, cutAt(e.img.Partition(image.PartitionID{Topic: e.m}).LeaderEpoch, 5, 7))...)
	e.must(e.next(mirror.Ended)...)
}

func (e *mirrorEnv) keys() []string {
	return slices.Sorted(maps.Keys(maps.Collect(e.img.Mirrors().Stored())))
}

func TestMirrorEndsOnlyThroughItsStates(t *testing.T) {
	e := newMirrorEnv(t)
	if got := e.img.Mirrors().Topic(e.m); got.Writable() || got.SourceClusterID != "far" || e.img.Configs(image.ResourceTopic, "m") != nil {
		t.Fatalf("created %+v", got)
	}
	e.invalid("ended cannot follow mirroring", e.next(mirror.Ended, cutAt(0, 5, 7))...)
	e.invalid("belongs to the link east", e.next(mirror.Paused, func(t *mirror.Topic) { t.Link = "west" })...)
	e.invalid("its source has the topic id", e.next(mirror.Paused, func(t *mirror.Topic) { t.SourceID = uuid.UUID{8} })...)
	e.invalid("cannot change", e.next(mirror.Paused, func(t *mirror.Topic) { t.Starts = []mirror.Cut{{Epoch: 9}, {Epoch: 9}} })...)
	e.invalid("accepted gap", e.next(mirror.Paused, func(t *mirror.Topic) { t.AcceptGaps = map[int32]int64{2: 1} })...)
	otherTool := e.next(mirror.Paused)
	e.must(e.next(mirror.Stopping)...)
	e.alter("", kerr.InvalidUpdateVersion, "the next counter is 3, not 2", otherTool...)
	e.alter("", kerr.InvalidUpdateVersion, "2 partitions", e.next(mirror.Aborting, cutAt(0, 5))...)
	e.alter("", kerr.InvalidUpdateVersion, "leader epoch 0, not 1", e.next(mirror.Aborting, cutAt(1, 5, 7))...)
	e.must(e.next(mirror.Aborting, cutAt(0, 5, 7))...)
	e.invalid("mirroring cannot follow aborting", e.next(mirror.Mirroring)...)
	e.invalid("cannot change", e.next(mirror.Ended, cutAt(0, 5, 8))...)
	e.alter("", kerr.PolicyViolation, "its topic m is aborting", mirror.DeleteLink("east")...)
	e.must(append(e.next(mirror.Ended), mirror.DeleteLink("east")...)...)
	if got := e.img.Mirrors().Topic(e.m); !got.Writable() || got.Cuts[1].Offset != 7 || e.img.Mirrors().NumLinks() != 0 || got.EndedMs == 0 {
		t.Errorf("ended %+v", got)
	}
	e.commit(e.core.DeleteTopics(e.step(), &kmsg.DeleteTopicsRequest{TopicNames: []string{"m"}}))
	if got := e.keys(); !slices.Equal(got, []string{mirror.RetiredKey}) {
		t.Errorf("left %v", got)
	}
}

func TestMirrorKeysCannotBeEditedAround(t *testing.T) {
	e := newMirrorEnv(t)
	e.end()
	before := e.img.Mirrors()
	for _, key := range e.keys() {
		if !strings.HasSuffix(key, "link.east") {
			e.invalid("is in use", mirror.Edit{Key: key})
		}
		e.invalid(key, mirror.Edit{Key: key, Value: new("secret")})
	}
	link := e.link("west").Edits()
	e.invalid("without its link", link[1])
	e.invalid("no source", link[0])
	e.invalid(`unknown field "topic"`, mirror.Edit{Key: link[0].Key, Value: new(`{"counter":1,"topic":"a"}`)}, link[1])
	e.invalid("unknown", append(link, mirror.Edit{Key: mirror.Prefix + "typo", Value: new("1")})...)
	e.invalid("Unknown topic config", append(link, mirror.Edit{Key: "refused.by.the.rules", Value: new("1")})...)
	e.invalid("exceed the limit", manyKeys(mirror.MaxEdits+1)...)
	e.alter("1", kerr.InvalidRequest, "one broker", link...)
	for _, configs := range [][]kmsg.AlterConfigsRequestResourceConfig{{{Name: link[0].Key, Value: link[0].Value}}, {{Name: keyMinISR, Value: new("1")}}} {
		resource := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, Configs: configs}
		r := e.core.AlterConfigs(e.step(), &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}})
		e.commit(r)
		if row := r.Response.(*kmsg.AlterConfigsResponse).Resources[0]; (row.ErrorCode == 0) != (configs[0].Name == keyMinISR) {
			t.Errorf("AlterConfigs of %s: %+v", configs[0].Name, row)
		}
	}
	if e.img.Mirrors() != before {
		t.Errorf("changed: %v", slices.Collect(before.Diff(e.img.Mirrors())))
	}
}

func manyKeys(n int) (edits []mirror.Edit) {
	for i := range n {
		edits = append(edits, mirror.Edit{Key: fmt.Sprint(mirror.Prefix, i)})
	}
	return edits
}

func TestLinkChanges(t *testing.T) {
	e := newMirrorEnv(t)
	change := func(f func(*mirror.Link)) []mirror.Edit {
		l := e.img.Mirrors().Link("east").Next()
		l.Source = mirror.Source{}
		f(&l)
		return l.Edits()
	}
	e.alter("", kerr.InvalidUpdateVersion, "next counter is 2", e.link("east").Edits()...)
	e.invalid("another cluster", change(func(l *mirror.Link) { l.SourceClusterID = "" })...)
	e.invalid("pattern of topics", change(func(l *mirror.Link) { l.Topics = "(" })...)
	e.invalid("8 MiB", change(func(l *mirror.Link) { l.Groups = strings.Repeat("a{999}", 50) })...)
	e.create("other", mirror.CreateValue("east", uuid.Zero), kerr.InvalidConfig)
	e.create("m2", mirror.CreateValue("west", uuid.Zero), kerr.InvalidConfig)
	before := *e.img.Mirrors().Link("east")
	e.must(change(func(l *mirror.Link) { l.Closed, l.Bootstrap, l.FirstProducerID = true, "forged:1", 0 })...)
	if l := e.img.Mirrors().Link("east"); l.Source != before.Source || l.Bootstrap != "source.example:9092" || l.FirstProducerID != before.FirstProducerID {
		t.Errorf("%+v", l)
	}
	e.create("m2", mirror.CreateValue("east", uuid.Zero), kerr.InvalidConfig)
	self := e.link("self")
	self.SourceClusterID = e.o.ClusterID
	e.invalid("this cluster", self.Edits()...)
	for i := 1; i < mirror.MaxLinks; i++ {
		e.must(e.link(fmt.Sprint("l", i)).Edits()...)
	}
	e.invalid("at most 32 links", e.link("last").Edits()...)
}

func TestEachNewLinkSkipsProducerIDs(t *testing.T) {
	e := newMirrorEnv(t)
	first := e.img.NextProducerID()
	b, _ := e.img.Broker(1)
	r := e.core.AllocateProducerIDs(e.step(), &kmsg.AllocateProducerIDsRequest{BrokerID: 1, BrokerEpoch: b.Epoch})
	e.commit(r)
	if start := r.Response.(*kmsg.AllocateProducerIDsResponse).ProducerIDStart; start < minJump || start != e.img.Mirrors().RetiredBelow() {
		t.Errorf("ids from %d, retired below %d", start, e.img.Mirrors().RetiredBelow())
	}
	e.must(e.link("west").Edits()...)
	e.end()
	if set := e.img.Mirrors(); set.RetiredBelow() < first+minJump || set.RetiredBelow() != e.img.NextProducerID() || set.Topic(e.m).RetiredBelow != first {
		t.Errorf("retired below %d after %d; the topic has %d", set.RetiredBelow(), first, set.Topic(e.m).RetiredBelow)
	}
}

func TestReversalRaisesLeaderEpochs(t *testing.T) {
	e := newMirrorEnv(t)
	reverse := func(id uuid.UUID, state mirror.State, counter int64, partitions int) []mirror.Edit {
		starts := slices.Repeat([]mirror.Cut{{Offset: 4, Epoch: 77}}, partitions)
		return (&mirror.Topic{ID: id, Link: "east", State: state, Counter: counter, Starts: starts}).Edits()
	}
	e.invalid("only a reversal", reverse(e.own, mirror.Mirroring, 1, 2)...)
	e.invalid("internal topic", reverse(e.create("__consumer_offsets", "", nil), mirror.Truncating, 1, 2)...)
	e.invalid("truncating cannot follow mirroring", reverse(e.m, mirror.Truncating, 2, 2)...)
	e.alter("", kerr.UnknownTopicID, "", reverse(uuid.UUID{7}, mirror.Truncating, 1, 2)...)
	e.alter("", kerr.InvalidUpdateVersion, "2 partitions", reverse(e.own, mirror.Truncating, 1, 1)...)
	e.m = e.own
	for round := range int32(2) {
		b, _ := e.img.Broker(1)
		e.commit(e.core.AllocateProducerIDs(e.step(), &kmsg.AllocateProducerIDsRequest{BrokerID: 1, BrokerEpoch: b.Epoch}))
		e.must(reverse(e.m, mirror.Truncating, int64(1+5*round), 2)...)
		if got, next := e.img.Mirrors().Topic(e.m), e.img.NextProducerID(); !got.ReversedSince(1, next-1) || got.ReversedSince(1, next) {
			t.Errorf("ids are retired below %d, and continue at %d", got.RetiredBelow, next)
		}
		e.must(e.next(mirror.Truncating)...) // a retry must not drop what was mirrored since
		got, p := e.img.Mirrors().Topic(e.m), e.img.Partition(image.PartitionID{Topic: e.m, Partition: 1})
		if p.LeaderEpoch != round+1 || p.Leader != 1 || got.Starts[1] != (mirror.Cut{Offset: 4, Epoch: round + 1}) ||
			slices.ContainsFunc(e.keys(), func(key string) bool { return strings.Contains(key, ".cuts.") }) {
			t.Errorf("%+v\n%+v\n%v", got, p, e.keys())
		}
		e.end()
	}
}

func TestOnlyTheLinkAddsPartitions(t *testing.T) {
	e := newMirrorEnv(t)
	add := func(want *kerr.Error) {
		r := e.core.CreatePartitions(e.step(), &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "m", Count: 9}}})
		row := r.Response.(*kmsg.CreatePartitionsResponse).Topics[0]
		e.check(row.ErrorCode, row.ErrorMessage, want, "")
	}
	add(kerr.PolicyViolation)
	grown := e.create("m2", mirror.CreateValue("east", uuid.Zero), nil)
	e.must(mirror.Grow(grown, 3))
	e.must(mirror.Grow(grown, 2))
	e.alter("", kerr.PolicyViolation, "at most", mirror.Grow(grown, 1<<30))
	e.alter("", kerr.InvalidUpdateVersion, "not being mirrored", mirror.Grow(e.own, 3))
	e.end()
	e.alter("", kerr.InvalidUpdateVersion, "not being mirrored", mirror.Grow(e.m, 3))
	add(nil)
	if topic, _ := e.img.TopicByID(grown); topic.NumPartitions() != 3 {
		t.Errorf("%d partitions", topic.NumPartitions())
	}
}

func TestOnlyTheLinkChangesCopiedConfigs(t *testing.T) {
	e := newMirrorEnv(t)
	set := func(forwarded bool, topic, key, value string, want *kerr.Error) {
		t.Helper()
		s := e.step()
		s.Forwarded = forwarded
		resource := mirror.AlterResource(kmsg.ConfigResourceTypeTopic, topic, []mirror.Edit{{Key: key, Value: &value}})
		r := e.core.IncrementalAlterConfigs(s, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}})
		e.commit(r)
		row := r.Response.(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
		e.check(row.ErrorCode, row.ErrorMessage, want, "")
	}
	set(false, "m", "retention.ms", "5000", nil)
	set(true, "m", "retention.ms", "1", kerr.PolicyViolation)
	set(true, "m", "retention.ms", "5000", nil)
	set(true, "m", keyMinISR, "1", nil)
	set(true, "own", "retention.ms", "1", nil)
	s := e.step()
	s.Forwarded = true
	dropAll := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "m"}
	row := e.core.AlterConfigs(s, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{dropAll}}).Response.(*kmsg.AlterConfigsResponse).Resources[0]
	e.check(row.ErrorCode, row.ErrorMessage, kerr.PolicyViolation, "gets retention.ms from the source")
	e.end()
	set(true, "m", "retention.ms", "1", nil)
}

func TestNodesThatCannotMirror(t *testing.T) {
	e := newMirrorEnv(t)
	if err := e.join(2, false); err == nil || err.Code != kerr.UnsupportedVersion.Code {
		t.Errorf("joined beside a mirror: %v", err)
	}
	e.end()
	e.must(mirror.DeleteLink("east")...)
	if err := e.join(2, false); err != nil {
		t.Errorf("the way back: %v", err)
	}
	e.alter("", kerr.PolicyViolation, "broker 2 is Apache Kafka", e.link("east").Edits()...)
	e.commit(e.core.UnregisterBroker(e.step(), &kmsg.UnregisterBrokerRequest{BrokerID: 2}))
	e.commit(e.core.RegisterController(e.step(), &kmsg.ControllerRegistrationRequest{ControllerID: 1}))
	e.alter("", kerr.PolicyViolation, "controller 1 is", e.link("east").Edits()...)
}

func TestNoNewMirrorBesideANodeThatJoinedLater(t *testing.T) {
	e := newMirrorEnv(t)
	e.commit(e.core.RegisterController(e.step(), &kmsg.ControllerRegistrationRequest{ControllerID: 1}))
	e.create("m2", mirror.CreateValue("east", uuid.Zero), kerr.PolicyViolation)
	reversal := mirror.Topic{ID: e.own, Link: "east", State: mirror.Truncating, Counter: 1, Starts: make([]mirror.Cut, 2)}
	e.alter("", kerr.PolicyViolation, "controller 1 is", reversal.Edits()...)
	e.end()
}

func TestNoLinkWhileControllersCannotRegister(t *testing.T) {
	e := &mirrorEnv{env: newEnv(image.MetadataControllers-1, false), t: t}
	e.commit(e.core.Activate(e.step()))
	e.alter("", kerr.PolicyViolation, "3.7-IV0", e.link("east").Edits()...)
	e.join(1, true)
	e.must(e.link("east").Edits()...)
}

func TestStateThatAnotherControllerStoredCanBeRepaired(t *testing.T) {
	e := newMirrorEnv(t)
	e.commit(Result{Records: mirrorRecords(e.link("unchecked").Edits())})
	e.create("m2", mirror.CreateValue("unchecked", uuid.Zero), kerr.InvalidConfig)
	link := e.img.Mirrors().Link("unchecked").Next()
	e.must(link.Edits()...)
	orphan := e.create("m2", mirror.CreateValue("unchecked", uuid.Zero), nil)
	e.commit(Result{Records: []records.Versioned{{Record: &records.RemoveTopicRecord{TopicID: orphan}}}})
	e.must(mirror.DeleteLink("unchecked")...)

	e.commit(Result{Records: mirrorRecords([]mirror.Edit{{Key: e.next(mirror.Paused)[0].Key, Value: new(`{"link":"east"}`)}})})
	e.invalid("mirroring cannot follow invalid", e.next(mirror.Mirroring)...)
	e.end()
	if set := e.img.Mirrors(); set.NumActive() != 0 || set.Topic(e.m).RetiredBelow == 0 {
		t.Errorf("%d active, %+v", set.NumActive(), set.Topic(e.m))
	}
}

func TestDeletedTopicIsCopiedAgainUnlessItHadEnded(t *testing.T) {
	e := newMirrorEnv(t)
	value := mirror.CreateValue("east", uuid.Zero)
	e.create("m2", value, nil)
	e.end()
	remove := func(excluded string, want ...*kerr.Error) {
		link := e.img.Mirrors().Link("east").Next()
		link.ExcludeTopics = excluded
		e.must(link.Edits()...)
		r := e.core.DeleteTopics(e.step(), &kmsg.DeleteTopicsRequest{TopicNames: []string{"m", "m2", "own"}})
		e.commit(r)
		for i, row := range r.Response.(*kmsg.DeleteTopicsResponse).Topics {
			e.check(row.ErrorCode, row.ErrorMessage, want[i], "")
		}
	}
	room := mirror.MaxValueBytes - len(*e.img.Mirrors().Link("east").Edits()[0].Value) - len(`,"excludeTopics":""`)
	remove(strings.Repeat("x", room), kerr.PolicyViolation, nil, nil)
	remove("a|b", nil, kerr.UnknownTopicOrPartition, kerr.UnknownTopicOrPartition)
	if taken, rest := e.img.Mirrors().Link("east").SplitExclusions(); !slices.Equal(taken, []string{"m"}) || rest != "a|b" {
		t.Errorf("the link excludes %q and %q", taken, rest)
	}
	e.create("m", value, kerr.InvalidConfig)
	e.create("m", "", nil)
	e.create("m2", value, nil)
}
