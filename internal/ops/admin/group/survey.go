package group

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin/client"
)

// Kind is a type of group.
type Kind string

// The kinds.
const (
	ClassicKind  Kind = "classic"
	ConsumerKind Kind = "consumer"
	ShareKind    Kind = "share"
	StreamsKind  Kind = "streams"
)

// Kind returns the group's type, which brokers spell in either case.
func (l Listed) Kind() Kind { return Kind(strings.ToLower(l.Type)) }

// Consumes reports whether the group reads topics, unlike Kafka Connect's, for example.
func (l Listed) Consumes() bool {
	return l.Kind() != ClassicKind || l.Protocol == "" || l.Protocol == "consumer"
}

// Status is a group of any kind with its members and positions.
type Status struct {
	Listed
	Assignor   string
	Members    []Member
	Inputs     []string // a streams group's source topics
	MembersErr error    // why the above is unknown

	Positions  map[client.Partition]Position // of all partitions of the topics with an offset or an assignment
	OffsetsErr error                         // why the offsets are unknown
	LagErr     error                         // why a partition or its log could not be read
	Unused     []string                      // restored copies that it has not moved to

	Times map[client.Partition]lag.Times // set by Measure; a partition without an entry is not measured
}

// IsStreams reports whether the group is known to be a Kafka Streams application, of either protocol.
func (s *Status) IsStreams() bool { return s.Kind() == StreamsKind || s.Assignor == "stream" }

// groupsAtOnce bounds a request, and so the memory and the time that a broker spends on it.
const groupsAtOnce = 2000

// confirmTimeout is short, because the coordinators have just responded.
const confirmTimeout = 2 * time.Second

var errNoResponse = errors.New("the coordinator has not described the group")

type survey struct {
	c      *client.Client
	groups map[string]*Status
	ids    map[Kind][]string
	topics []string // the only ones whose positions are wanted, if any

	skipsUnused bool // Status.Unused is not needed
}

// Survey reads groups in batches. It waits up to timeout for the coordinators and again for the
// partition leaders; a group or broker that fails does not affect the others.
func Survey(ctx context.Context, c *client.Client, listed []Listed, timeout time.Duration) map[string]*Status {
	return survey{c: c}.read(ctx, listed, timeout)
}

// SurveyTopic is Survey for the groups that read a topic, with their positions in that topic only. The result includes the
// groups whose offsets could not be read, because they may be among them.
func SurveyTopic(ctx context.Context, c *client.Client, listed []Listed, topic string, timeout time.Duration) map[string]*Status {
	all := survey{c: c, topics: []string{topic}}.read(ctx, listed, timeout)
	maps.DeleteFunc(all, func(_ string, g *Status) bool { return len(g.Positions) == 0 && g.OffsetsErr == nil })
	return all
}

func (s survey) read(ctx context.Context, listed []Listed, timeout time.Duration) map[string]*Status {
	s.groups, s.ids = map[string]*Status{}, map[Kind][]string{}
	// Groups with members come first, in case the time does not suffice for all.
	running := slices.DeleteFunc(slices.Clone(listed), Listed.IsEmpty)
	empty := slices.DeleteFunc(slices.Clone(listed), func(l Listed) bool { return !l.IsEmpty() })
	for _, l := range slices.Concat(running, empty) {
		s.groups[l.ID] = &Status{Listed: l, Positions: map[client.Partition]Position{}, MembersErr: errNoResponse, OffsetsErr: errNoResponse}
		if s.c.Rights().IsGroupDenied(l.ID) {
			denial := client.Refused(kerr.GroupAuthorizationFailed.Code, nil)
			s.groups[l.ID].MembersErr, s.groups[l.ID].OffsetsErr = denial, denial
			continue
		}
		s.ids[l.Kind()] = append(s.ids[l.Kind()], l.ID)
	}
	coordinators, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var wg sync.WaitGroup
	// The readers run concurrently and write different fields or groups.
	run := func(ids []string, read func(context.Context, []string) error, field func(*Status) *error) {
		if len(ids) == 0 {
			return
		}
		wg.Go(func() {
			var err error
			for batch := range slices.Chunk(ids, groupsAtOnce) {
				if err == nil || coordinators.Err() == nil { // after the timeout, the rest shares the last error
					err = read(coordinators, batch)
				}
				for _, id := range batch {
					if f := field(s.groups[id]); err != nil && errors.Is(*f, errNoResponse) {
						*f = err
					}
				}
			}
		})
	}
	members, offsets := func(g *Status) *error { return &g.MembersErr }, func(g *Status) *error { return &g.OffsetsErr }
	run(s.ids[ClassicKind], s.readClassic, members)
	run(s.ids[ConsumerKind], s.readConsumer, members)
	run(s.ids[ShareKind], s.readShare, members)
	run(s.ids[StreamsKind], s.readStreams, members)
	run(slices.Concat(s.ids[ClassicKind], s.ids[ConsumerKind], s.ids[StreamsKind]), s.readCommits, offsets)
	run(s.ids[ShareKind], s.readStarts, offsets)
	wg.Wait()
	s.recordDenials()
	leaders, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	topicIDs := s.addPartitions(leaders)
	s.readEnds(leaders)
	if !s.skipsUnused {
		s.markUnused(leaders, topicIDs)
	}
	s.confirmLosses(ctx, min(timeout, confirmTimeout))
	return s.groups
}

func (s survey) recordDenials() {
	for _, ids := range s.ids {
		for _, id := range ids {
			s.c.Rights().SetGroupDenied(id, errors.Is(s.groups[id].MembersErr, kerr.GroupAuthorizationFailed))
		}
	}
}

// eachShard passes on the responses of the brokers that a request concerns, and returns the first failure.
// Any other failure comes before a denial, so that a group whose coordinator is down does not look forbidden.
func eachShard[R kmsg.Response](ctx context.Context, c *client.Client, call string, req kmsg.Request, use func(R)) (err error) {
	for _, shard := range c.SendSharded(ctx, call, req) {
		if shard.Err == nil {
			use(shard.Resp.(R))
		} else if err == nil || errors.Is(err, kerr.GroupAuthorizationFailed) {
			err = shard.Err
		}
	}
	return err
}

// get returns a throwaway for a group that was not asked for.
func (s survey) get(id string) *Status {
	if g := s.groups[id]; g != nil {
		return g
	}
	return &Status{Positions: map[client.Partition]Position{}}
}

func (s survey) describe(c Consumer, err error) {
	g := s.get(c.ID)
	if g.MembersErr = err; err == nil {
		g.State, g.Assignor, g.Members = c.State, c.Assignor, c.Members
	}
}

func (s survey) readClassic(ctx context.Context, ids []string) error {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = ids
	return eachShard(ctx, s.c, "describeGroups", req, func(resp *kmsg.DescribeGroupsResponse) {
		for _, g := range resp.Groups {
			if g.ProtocolType != "consumer" { // its assignments have a format of their own
				g.ProtocolType = ""
				for i := range g.Members {
					g.Members[i].MemberAssignment = nil
				}
			}
			c, err := fromClassic(g)
			c.ID = g.Group
			s.describe(c, err)
		}
	})
}

func (s survey) readConsumer(ctx context.Context, ids []string) error {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = ids
	return eachShard(ctx, s.c, "describeConsumerGroups", req, func(resp *kmsg.ConsumerGroupDescribeResponse) {
		for _, g := range resp.Groups {
			s.describe(fromModern(&g), client.Refused(g.ErrorCode, g.ErrorMessage))
		}
	})
}

func (s survey) readShare(ctx context.Context, ids []string) error {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = ids
	return eachShard(ctx, s.c, "describeShareGroups", req, func(resp *kmsg.ShareGroupDescribeResponse) {
		for _, g := range resp.Groups {
			c := Consumer{ID: g.GroupID, State: g.GroupState, Assignor: g.Assignor}
			for _, m := range g.Members {
				c.Members = append(c.Members, Member{
					ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Assigned: SharedPartitions(m),
					Subscription: &Subscription{Topics: m.SubscribedTopicNames},
				})
			}
			s.describe(c, client.Refused(g.ErrorCode, g.ErrorMessage))
		}
	})
}

func (s survey) readStreams(ctx context.Context, ids []string) (failure error) {
	coordinated := map[int32][]string{} // the client library does not route this request
	found, failure := s.c.Coordinators(ctx, client.GroupCoordinator, ids...)
	for _, at := range found {
		if at.ErrorCode != 0 {
			s.get(at.Key).MembersErr = client.Refused(at.ErrorCode, nil)
			continue
		}
		coordinated[at.NodeID] = append(coordinated[at.NodeID], at.Key)
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for broker, ids := range coordinated {
		wg.Go(func() {
			req := kmsg.NewPtrStreamsGroupDescribeRequest()
			req.Groups = ids
			resp, err := client.SendTo[*kmsg.StreamsGroupDescribeResponse](ctx, s.c, "describeStreamsGroups", broker, req)
			mu.Lock()
			defer mu.Unlock()
			if failure = cmp.Or(failure, err); err == nil {
				for _, app := range resp.Groups {
					s.describeStreams(app)
				}
			}
		})
	}
	wg.Wait()
	return failure
}

func (s survey) describeStreams(app kmsg.StreamsGroupDescribeResponseGroup) {
	topology := cmp.Or(app.Topology, new(kmsg.StreamsGroupDescribeResponseGroupTopology))
	c, g := Consumer{ID: app.Group, State: app.State}, s.get(app.Group)
	for _, m := range app.Members {
		c.Members = append(c.Members, Member{
			ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Instance: m.InstanceID,
			Assigned: ActivePartitions(topology, m), Tasks: m.Assignment,
		})
	}
	for _, sub := range topology.Subtopologies {
		g.Inputs = append(g.Inputs, sub.SourceTopics...)
	}
	s.describe(c, client.Refused(app.ErrorCode, app.ErrorMessage))
}

func (s survey) readCommits(ctx context.Context, ids []string) error {
	return fetchCommits(ctx, s.c, ids, func(id string, commits map[client.Partition]Commit, err error) {
		g := s.get(id)
		g.OffsetsErr = err
		for p, commit := range commits {
			g.Positions[p] = Position{Offset: commit.Offset, End: -1, Lag: -1}
		}
	})
}

func (s survey) readStarts(ctx context.Context, ids []string) error {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, id := range ids {
		req.Groups = append(req.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: id})
	}
	return eachShard(ctx, s.c, "listShareGroupOffsets", req, func(resp *kmsg.DescribeShareGroupOffsetsResponse) {
		for _, described := range resp.Groups {
			g := s.get(described.GroupID)
			g.OffsetsErr = client.Refused(described.ErrorCode, described.ErrorMessage)
			for _, t := range described.Topics {
				for _, p := range t.Partitions {
					at := Position{Offset: p.StartOffset, End: -1, Lag: p.Lag}
					if err := client.Refused(p.ErrorCode, p.ErrorMessage); err != nil {
						at.Offset, at.Lag, g.LagErr = -1, -1, err
					}
					g.Positions[client.Partition{Topic: t.Topic, Partition: p.Partition}] = at
				}
			}
		}
	})
}
