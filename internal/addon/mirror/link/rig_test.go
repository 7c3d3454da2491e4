package link

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// rig is a destination whose broker 1 runs the link dr. It stands in for the controller, the partitions' leaders and the
// group coordinator. Its methods other than Do are for the test's goroutine, which changes fields only through change.
type rig struct {
	*testing.T
	src *fakeSource
	m   *Manager

	mu       sync.Mutex
	img      *image.Image
	ids      byte
	end      int64 // of each partition
	logStart int64
	ownStart int64
	silentMs int64 // since each partition has heard from the source
	stop     mirror.Problem
	active   string            // a group with members
	offsets  map[string]string // "GROUP TOPIC" has "OFFSET METADATA"
	commits  int
	full     bool // the coordinator has no room
	aclLog   []string
	aclErr   int16         // of added DENYs
	catchUp  func()        // runs once
	txnErr   int16         // of DescribeTransactions
	delay    time.Duration // of each request; set before the link starts
	asked    map[kmsg.Key]int
}

func inRig(t *testing.T, f func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, img: image.New(), end: 100, offsets: map[string]string{}, asked: map[kmsg.Key]int{}}
		r.src = &fakeSource{groups: map[string]*sourceGroup{}, topics: map[string]*sourceTopic{
			"orders": {id: uuid.UUID{0: 9}, partitions: 2, end: 100, retention: "5000"},
		}}
		r.m = New(Options{
			NodeID: 1, ClusterID: "near", Controller: r, Connect: func(int32) coordinator.Node { return r }, Image: r.image,
			Dial: func(mirror.Source) (source.Dialer, error) {
				return r.src.dial, nil
			},
			CatchUp: func(context.Context) error {
				r.change(func() {
					if f := r.catchUp; f != nil {
						r.catchUp = nil
						f()
					}
				})
				return nil
			},
			Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
		})
		defer r.m.Stop(t.Context())
		r.change(func() {
			r.publishLocked(&records.RegisterBrokerRecord{BrokerID: 1}, &records.RegisterBrokerRecord{BrokerID: 2, Fenced: true})
			r.addTopicLocked(groupruntime.OffsetsTopic, 1, 1)
		})
		f(r)
	})
}

func (r *rig) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) image() (img *image.Image) {
	r.change(func() { img = r.img })
	return img
}

// elapse waits on the clock of synctest.
func elapse(d time.Duration) { time.Sleep(d) }

// settle lets every kind of round happen.
func (r *rig) settle() {
	time.Sleep(30 * time.Second)
	synctest.Wait()
}

func (r *rig) status() mirror.LinkStatus {
	r.Helper()
	r.settle()
	all := r.m.LinkStatus()
	if len(all) != 1 {
		r.Fatalf("the statuses are %+v", all)
	}
	return all[0]
}

func (r *rig) start(l mirror.Link) mirror.LinkStatus {
	l.Name, l.Counter = "dr", 1
	l.Source, _ = mirror.NewSource([]string{"source:9092"}, nil)
	r.change(func() { r.editLocked(l.Edits()...) })
	return r.status()
}

func (r *rig) topic(name string) *image.Topic {
	t, _ := r.image().Topic(name)
	return t
}

func (r *rig) retention(topic string) string {
	return r.image().Configs(image.ResourceTopic, topic)["retention.ms"]
}

// enter changes the state of orders, and returns its id and counter.
func (r *rig) enter(state mirror.State) (id uuid.UUID, counter int64) {
	r.change(func() { id, counter = r.enterLocked(state) })
	return id, counter
}

func (r *rig) enterLocked(state mirror.State) (uuid.UUID, int64) {
	t, _ := r.img.Topic("orders")
	next := r.img.Mirrors().Topic(t.ID).Next(state)
	for state.HasCuts() && len(next.Cuts) < t.NumPartitions() {
		next.Cuts = append(next.Cuts, mirror.Cut{Offset: r.end})
	}
	r.editLocked(next.Edits()...)
	return t.ID, next.Counter
}

func (r *rig) publishLocked(changes ...records.Metadata) {
	d := image.NewDelta(r.img)
	for _, m := range changes {
		if err := d.Replay(records.Versioned{Record: m}); err != nil {
			r.Error(err)
		}
	}
	r.img = d.Image()
	r.m.Apply(r.img, d)
}

func (r *rig) editLocked(edits ...mirror.Edit) {
	var changes []records.Metadata
	for _, e := range edits {
		changes = append(changes, &records.ConfigRecord{ResourceType: image.ResourceBroker, Name: e.Key, Value: e.Value})
	}
	r.publishLocked(changes...)
}

func (r *rig) addTopicLocked(name string, partitions int32, replicas int16) uuid.UUID {
	r.ids++
	id := uuid.UUID{0: 1, 15: r.ids}
	r.publishLocked(&records.TopicRecord{Name: name, TopicID: id})
	for p := range partitions {
		r.publishLocked(&records.PartitionRecord{
			TopicID: id, PartitionID: p, Replicas: []int32{1, 2, 3}[:replicas], ISR: []int32{1}, Leader: 1,
		})
	}
	return id
}

func (r *rig) Close() {}

func (r *rig) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	time.Sleep(r.delay)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked[kmsg.Key(req.Key())]++
	switch req := req.(type) {
	case *kmsg.ListGroupsRequest:
		return r.listGroupsLocked(), nil
	case *kmsg.OffsetFetchRequest:
		res := r.fetchLocked(req)
		res.Version = req.Version
		return res, nil
	case *kmsg.DescribeTransactionsRequest:
		return &kmsg.DescribeTransactionsResponse{TransactionStates: []kmsg.DescribeTransactionsResponseTransactionState{{ErrorCode: r.txnErr}}}, nil
	case *kmsg.ListTransactionsRequest:
		return &kmsg.ListTransactionsResponse{TransactionStates: []kmsg.ListTransactionsResponseTransactionState{{TransactionalID: "own"}}}, nil
	case *kmsg.CreateTopicsRequest:
		for _, t := range req.Topics {
			r.createLocked(t)
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, res := range req.Resources {
			r.alterLocked(res)
		}
	case *kmsg.DescribeConfigsRequest:
		return r.describeLocked(req), nil
	case *kmsg.OffsetCommitRequest:
		return r.commitLocked(req), nil
	case *kmsg.DescribeShareGroupOffsetsRequest:
		row := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: req.Groups[0].GroupID}
		asked := &kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{Group: row.GroupID}}}
		for _, t := range r.fetchLocked(asked).Groups[0].Topics {
			row.Topics = append(row.Topics, shareTopic(t.Topic, r.img.MirrorOf(t.Topic).ID, t.Partitions[0].Offset))
		}
		return &kmsg.DescribeShareGroupOffsetsResponse{Groups: []kmsg.DescribeShareGroupOffsetsResponseGroup{row}}, nil
	case *kmsg.AlterShareGroupOffsetsRequest:
		if r.full {
			return &kmsg.AlterShareGroupOffsetsResponse{ErrorCode: kerr.CoordinatorLoadInProgress.Code}, nil
		}
		r.offsets[req.GroupID+" "+req.Topics[0].Topic] = fmt.Sprint(req.Topics[0].Partitions[0].StartOffset, " shared")
	case *kmsg.CreateACLsRequest:
		return r.addACLsLocked(req), nil
	case *kmsg.DeleteACLsRequest:
		for _, f := range req.Filters {
			for e := range r.img.ACLs().All() {
				if e.ResourceName == *f.ResourceName && e.Permission == f.PermissionType {
					r.aclLog = append(r.aclLog, "-"+e.ResourceName)
					r.publishLocked(&records.RemoveAccessControlEntryRecord{ID: e.ID})
				}
			}
		}
	default:
		r.Errorf("the link sent %s", kmsg.NameForKey(req.Key()))
	}
	return req.ResponseKind(), nil
}

func (r *rig) createLocked(t kmsg.CreateTopicsRequestTopic) {
	if t.ReplicationFactor == -1 {
		t.ReplicationFactor = 2 // one on each broker
	}
	id := r.addTopicLocked(t.Topic, t.NumPartitions, t.ReplicationFactor)
	for _, c := range t.Configs {
		if c.Name != mirror.CreateKey {
			r.publishLocked(&records.ConfigRecord{ResourceType: image.ResourceTopic, ResourceName: t.Topic, Name: c.Name, Value: c.Value})
			continue
		}
		m := mirror.Topic{ID: id, State: mirror.Mirroring, Counter: 1}
		if err := json.Unmarshal([]byte(*c.Value), &m); err != nil || r.img.Mirrors().Link(m.Link).SourceClusterID == "" {
			r.Errorf("%s is created with %s before the source is known: %v", t.Topic, *c.Value, err)
		}
		r.editLocked(m.Edits()...)
	}
}

func (r *rig) alterLocked(res kmsg.IncrementalAlterConfigsRequestResource) {
	for _, c := range res.Configs {
		if text, grows := strings.CutPrefix(c.Name, mirror.Prefix+"partitions."); grows {
			id, _ := uuid.Parse(text)
			t, _ := r.img.TopicByID(id)
			for p, n := t.NumPartitions(), *c.Value; strconv.Itoa(p) != n; p++ {
				r.publishLocked(&records.PartitionRecord{TopicID: id, PartitionID: int32(p), Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
			}
			continue
		}
		r.publishLocked(&records.ConfigRecord{ResourceType: int8(res.ResourceType), ResourceName: res.ResourceName, Name: c.Name, Value: c.Value})
	}
}

func (r *rig) describeLocked(req *kmsg.DescribeConfigsRequest) kmsg.Response {
	res := &kmsg.DescribeConfigsResponse{}
	for _, q := range req.Resources {
		t, _ := r.img.Topic(q.ResourceName)
		var all []mirror.Status
		for p := range t.Partitions() {
			all = append(all, mirror.Status{
				TopicID: t.ID, Partition: p, Counter: r.img.Mirrors().Topic(t.ID).Counter, End: r.end, Stop: r.stop, ContactAgeMs: r.silentMs,
				SourceStart: r.logStart, Start: r.ownStart,
			})
		}
		text, _ := json.Marshal(all)
		res.Resources = append(res.Resources, kmsg.DescribeConfigsResponseResource{
			ResourceName: t.Name, Configs: []kmsg.DescribeConfigsResponseResourceConfig{
				{Name: mirror.StatusKey.Name(), Value: new(string(text))},
			},
		})
	}
	return res
}

func (r *rig) commitLocked(req *kmsg.OffsetCommitRequest) kmsg.Response {
	refuse := func(err *kerr.Error) kmsg.Response {
		return &kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{
			{TopicID: req.Topics[0].TopicID, Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: err.Code}}},
		}}
	}
	if req.Group == r.active {
		return refuse(kerr.NonEmptyGroup)
	}
	for _, t := range req.Topics {
		if req.MemberID == mirror.ReleaseMember {
			delete(r.offsets, req.Group+" "+t.Topic)
			continue
		}
		if r.full {
			return refuse(kerr.CoordinatorLoadInProgress)
		}
		p := t.Partitions[0]
		if req.MemberID != mirror.CommitMember || p.LeaderEpoch != -1 || req.Generation != r.img.Mirrors().Topic(t.TopicID).Generation() {
			return refuse(kerr.StaleMemberEpoch)
		}
		r.offsets[req.Group+" "+t.Topic] = strings.TrimSpace(fmt.Sprint(p.Offset, " ", *p.Metadata))
	}
	r.commits++
	return req.ResponseKind()
}

func (r *rig) listGroupsLocked() kmsg.Response {
	res := &kmsg.ListGroupsResponse{}
	for key := range r.offsets {
		res.Groups = append(res.Groups, kmsg.ListGroupsResponseGroup{Group: strings.Fields(key)[0], GroupState: "Empty"})
	}
	if r.active != "" {
		res.Groups = append(res.Groups, kmsg.ListGroupsResponseGroup{Group: r.active, GroupState: "Stable"})
	}
	return res
}

func (r *rig) fetchLocked(req *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse {
	res := &kmsg.OffsetFetchResponse{}
	for _, g := range req.Groups {
		row := kmsg.OffsetFetchResponseGroup{Group: g.Group}
		for key := range r.offsets {
			if topic, ok := strings.CutPrefix(key, g.Group+" "); ok {
				text, metadata, _ := strings.Cut(r.offsets[key], " ")
				offset, _ := strconv.ParseInt(text, 10, 64)
				row.Topics = append(row.Topics, kmsg.OffsetFetchResponseGroupTopic{
					Topic: topic, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: offset, Metadata: &metadata}},
				})
			}
		}
		res.Groups = append(res.Groups, row)
	}
	return res
}

func (r *rig) addACLsLocked(req *kmsg.CreateACLsRequest) kmsg.Response {
	res := &kmsg.CreateACLsResponse{Results: make([]kmsg.CreateACLsResponseResult, len(req.Creations))}
	for i, c := range req.Creations {
		if c.PermissionType == kmsg.ACLPermissionTypeDeny && r.aclErr != 0 {
			res.Results[i].ErrorCode = r.aclErr
			continue
		}
		r.ids++
		r.aclLog = append(r.aclLog, "+"+c.ResourceName)
		r.publishLocked(image.ACLRecord(acl.Entry{
			ID: uuid.UUID{0: 1, 15: r.ids}, ResourceType: c.ResourceType, ResourceName: c.ResourceName, Pattern: c.ResourcePatternType,
			Principal: c.Principal, Host: c.Host, Operation: c.Operation, Permission: c.PermissionType,
		}).Record)
	}
	return res
}

func (r *rig) wantOffsets(want string) {
	r.Helper()
	r.settle()
	r.change(func() {
		if got := fmt.Sprint(r.offsets); got != "map["+want+"]" {
			r.Errorf("the offsets are %s, want %s", got, want)
		}
	})
}
