package api

import (
	"bytes"
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
	"weir/internal/node/coordinator/group/streams/topology"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

const linkPassword = "hunter2"

func (r *rig) storeMirrorEdits(edits ...mirror.Edit) {
	for _, e := range edits {
		r.change(image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, e.Key, e.Value))
	}
}

func (r *rig) linkEdits(acls string) []mirror.Edit {
	source, err := mirror.NewSource([]string{"source.example:9092"}, map[string]string{"ssl.key.password": linkPassword})
	if err != nil {
		r.Fatal(err)
	}
	return (&mirror.Link{Name: "east", Counter: 1, ACLs: acls, Source: source}).Edits()
}

func rigMirrorEdits(state mirror.State) []mirror.Edit {
	return (&mirror.Topic{ID: rigTopic, Link: "east", State: state, Counter: 1, Starts: []mirror.Cut{{}}}).Edits()
}

func mirrorEditRequest(edits ...mirror.Edit) kmsg.Request {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	for _, e := range edits {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: e.Key, Value: e.Value})
	}
	return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
}

func TestMirrorsAreDescribedByNameAndWithoutCredentials(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Reports = []Report{
		{Key: mirror.LinksKey.Name(), Broker: func(context.Context, *Call) (any, error) {
			return []mirror.LinkStatus{{Link: "east"}}, nil
		}},
		{Key: mirror.StatusKey.Name(), Topics: func(*Call) func(*image.Topic) any {
			return func(t *image.Topic) any { return []mirror.Status{{TopicID: t.ID}} }
		}},
	}
	link := r.linkEdits("")
	r.storeMirrorEdits(append(link, rigMirrorEdits(mirror.Paused)...)...)
	describe := func(kind kmsg.ConfigResourceType, name string, keys ...string) map[string]string {
		res := r.ask("root", &kmsg.DescribeConfigsRequest{Version: 4, IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kind, ResourceName: name, ConfigNames: keys},
		}}).(*kmsg.DescribeConfigsResponse)
		if r.expect(name, res); bytes.Contains(res.AppendTo(nil), []byte(linkPassword)) {
			t.Errorf("%q shows the password", name)
		}
		values := map[string]string{}
		for _, row := range res.Resources[0].Configs {
			if mirror.IsKey(row.Name) {
				values[row.Name] = *row.Value
			}
		}
		return values
	}
	const broker, topic = kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeTopic
	if n := len(describe(broker, "")) + len(describe(broker, "1")) + len(describe(topic, "t")) + len(describe(broker, "", link[1].Key)); n > 0 {
		t.Errorf("%d keys in listings", n)
	}
	state := describe(broker, "", mirror.StateKey, link[1].Key)
	if set := mirror.Parse(state); state[mirror.StateKey] == "" || set.Link("east").Err != nil || set.Topic(rigTopic).State != mirror.Paused {
		t.Errorf("the state is %v", state)
	}
	if got := describe(topic, "t", mirror.StateKey)[mirror.StateKey]; got != `{"link":"east","state":"paused"}` {
		t.Errorf("the topic's state is %s", got)
	}
	status := mirror.StatusKey.Name()
	statuses := describe(topic, "t", status)[status] + describe(broker, "1", status)[status]
	if !bytes.Contains([]byte(statuses), []byte(rigTopic.String())) || !bytes.Contains([]byte(statuses), []byte("east")) {
		t.Errorf("the statuses are %s", statuses)
	}
}

func TestPermissionsForMirrors(t *testing.T) {
	r := newSecuredRig(t)
	r.storeMirrorEdits(rigMirrorEdits(mirror.Mirroring)...)
	r.grants.allow("owner", "CREATE CLUSTER", "ALTER CLUSTER", "ALL TOPIC t")
	r.grants.allow("operator", "ALTER_CONFIGS CLUSTER")
	r.grants.allow("admin", "ALTER_CONFIGS CLUSTER", "ALTER CLUSTER", "CREATE CLUSTER", "DELETE TOPIC t")
	r.grants.allow("broker", "CLUSTER_ACTION CLUSTER")
	topicConfigs := func(name string) kmsg.Request {
		return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name},
		}}
	}
	create := func(keys ...string) kmsg.Request {
		topic := kmsg.CreateTopicsRequestTopic{Topic: "new"}
		for _, key := range keys {
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new("")})
		}
		return &kmsg.CreateTopicsRequest{ValidateOnly: true, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	}
	r.storeMirrorEdits(r.linkEdits("")...)
	change := func(f func(*mirror.Link)) kmsg.Request {
		next := r.images.Image().Mirrors().Link("east").Next()
		f(&next)
		return mirrorEditRequest(next.Edits()...)
	}
	closed := mirror.Link{Name: "west", Counter: 1, Topics: "w", Closed: true}
	r.storeMirrorEdits(closed.Edits()...)
	reopened := closed.Next()
	reopened.Closed = false
	mixed := append(r.linkEdits(""), mirror.Edit{Key: "log.retention.ms", Value: new("1")})
	for i, user := range []string{"owner", "operator", "admin", "broker"} {
		for what, x := range map[string]struct {
			req     kmsg.Request
			allowed string // for each user
		}{
			"a link":                   {mirrorEditRequest(r.linkEdits("")...), "-+++"},
			"closing a link":           {change(func(l *mirror.Link) { l.Closed = true }), "-+++"},
			"reopening a link":         {mirrorEditRequest(reopened.Edits()...), "-+++"},
			"other topics for a link":  {change(func(l *mirror.Link) { l.Topics = ".*" }), "-+++"},
			"a link with ACLs":         {mirrorEditRequest(r.linkEdits(".*")...), "--++"},
			"a link and another key":   {mirrorEditRequest(mixed...), "-++-"},
			"a reversal":               {mirrorEditRequest(rigMirrorEdits(mirror.Truncating)...), "--++"},
			"configs of a mirror":      {topicConfigs("t"), "+--+"},
			"configs of another topic": {topicConfigs(hiddenName), "----"},
			"a new mirror":             {create(mirror.CreateKey), "--++"},
			"another new topic":        {create(), "+-+-"},
		} {
			if r.node.Controller = new(obedient); x.req.Key() == kmsg.CreateTopics.Int16() {
				r.node.Controller = topicCreator(func(string) int16 { return 0 })
			}
			if codes := errorCodes(r.ask(user, x.req)); (len(codes) == 0) != (x.allowed[i] == '+') {
				t.Errorf("%s, %s: codes %v", user, what, codes)
			}
		}
	}
}

func TestStreamsTopologyNeedsTheRightToCreateAMirror(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.allow("alice", "CREATE CLUSTER")
	h := &StreamsGroupHeartbeat{Waits: r.node.Waits, Controller: halfRefusingController{}}
	create := records.StreamsGroupTopologyValueTopicConfig{Key: mirror.CreateKey, Value: mirror.CreateValue("east", uuid.Zero)}
	topic := topology.InternalTopic{Name: "a"}
	topic.TopicConfigs = append(topic.TopicConfigs, create)
	if got := h.createTopics(t.Context(), r.callAs("alice", h.Key().Request()), []topology.InternalTopic{topic}); got == "" {
		t.Error("the mirror was created")
	}
}

func TestLinksAreNotSentToAControllerThatCannotCheckThem(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Controller, r.node.Leader = new(obedient), func() int32 { return 3 }
	r.change(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: image.MetadataControllers}})
	r.change((&image.Controller{ID: 3}).Record())
	r.expect("Kafka", r.ask("root", mirrorEditRequest(r.linkEdits("")...)), kerr.PolicyViolation.Code)
	r.change((&image.Controller{ID: 3, Features: []image.FeatureRange{image.MirrorFeature()}}).Record())
	r.expect("Weir", r.ask("root", mirrorEditRequest(r.linkEdits("")...)))
}

func TestTransactionsCannotAddMirrorPartitions(t *testing.T) {
	r := newSecuredRig(t)
	for state, want := range map[mirror.State]*kerr.Error{mirror.Mirroring: kerr.PolicyViolation, mirror.Stopping: kerr.CoordinatorLoadInProgress} {
		r.storeMirrorEdits(rigMirrorEdits(state)...)
		r.expect(string(state), r.ask("root", sample(kmsg.AddPartitionsToTxn, 3)), want.Code)
	}
}

// blockAllocator is a controller that hands out ten producer ids at a time.
type blockAllocator struct{ *rig }

func (a blockAllocator) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	start := a.images.Image().NextProducerID()
	a.change(records.Versioned{Record: &records.ProducerIdsRecord{NextProducerID: start + 10}})
	return &kmsg.AllocateProducerIDsResponse{ProducerIDStart: start, ProducerIDLen: 10}, nil
}

func TestBrokerDropsARetiredBlockOfProducerIDs(t *testing.T) {
	r := newRig(t, 1, 1)
	ids := &ProducerIDs{Controller: blockAllocator{r}, Epoch: func() int64 { return 1 }, Images: r.images, Clock: r.clock}
	ids.Waits = r.newWaits()
	for _, want := range []int64{0, 1, 5000, 5001} {
		if want == 5000 {
			r.change(records.Versioned{Record: &records.ProducerIdsRecord{NextProducerID: want}})
			r.storeMirrorEdits(mirror.Retire(want))
		}
		if got, err := ids.Next(t.Context()); got != want || err != nil {
			t.Errorf("got %d (%v), want %d", got, err, want)
		}
	}
}

func TestMirrorConfigsAreAuthorizedWithCommittedMirrors(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.allow("broker", "CLUSTER_ACTION CLUSTER")
	r.node.Controller = new(obedient)
	r.node.CatchUp = func(context.Context) error {
		r.storeMirrorEdits(append(r.linkEdits(""), rigMirrorEdits(mirror.Paused)...)...)
		return nil
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"},
	}}
	if codes := errorCodes(r.ask("broker", req)); len(codes) != 0 {
		t.Errorf("codes %v", codes)
	}
}

func TestLinkMaySelectNoTopicThatItsCreatorIsDenied(t *testing.T) {
	r := newSecuredRig(t)
	r.node.Controller = new(obedient)
	r.grants.allow("operator", "ALTER_CONFIGS CLUSTER")
	r.grants.allow("other", "ALTER_CONFIGS CLUSTER")
	for name, pattern := range map[string]kmsg.ACLResourcePatternType{"secret": kmsg.ACLResourcePatternTypeLiteral, "hr-": kmsg.ACLResourcePatternTypePrefixed} {
		r.change(image.ACLRecord(acl.Entry{
			ID: uuid.UUID{name[0]}, ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: name, Pattern: pattern,
			Principal: "User:operator", Host: "*", Operation: kmsg.ACLOperationAll, Permission: kmsg.ACLPermissionTypeDeny,
		}))
	}
	for topics, allowed := range map[string]bool{"orders.*|hr|secrets": true, "s.*": false, "a|hr-pay": false, "h.*y": false, "h(x|r)-pay": false} {
		link := mirror.Link{Name: "east", Counter: 1, Topics: topics}
		for user, want := range map[string]bool{"operator": allowed, "other": true} {
			if codes := errorCodes(r.ask(user, mirrorEditRequest(link.Edits()...))); (len(codes) == 0) != want {
				t.Errorf("%s, %s: codes %v", user, topics, codes)
			}
		}
	}
}
