package group_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/group"
	"weir/test/harness/fakecluster"
)

// crowd plays a coordinator whose groups all have an offset in the topic t.
type crowd struct {
	groups  []group.Listed
	request kmsg.Request
	batches [][]string // of DescribeGroups
	states  []string   // of the last ListGroups
}

func newCrowd(size int) *crowd {
	c := &crowd{groups: []group.Listed{{ID: "billing", Type: "classic", State: "Empty"}}}
	for i := range size {
		c.groups = append(c.groups, group.Listed{ID: fmt.Sprintf("reply-%08d", i), Type: "classic", State: "Empty"})
	}
	c.groups = append(c.groups, group.Listed{ID: "reply-99999999", Type: "classic", State: "Stable"})
	return c
}

func (c *crowd) play(s *fakecluster.State) {
	s.Before, s.After = func(req kmsg.Request) { c.request = req }, c.respond
}

func (c *crowd) respond(res kmsg.Response) {
	switch res := res.(type) {
	case *kmsg.ListGroupsResponse:
		c.states = c.request.(*kmsg.ListGroupsRequest).StatesFilter
		for _, l := range c.groups {
			res.Groups = append(res.Groups, kmsg.ListGroupsResponseGroup{Group: l.ID, GroupState: l.State})
		}
	case *kmsg.FindCoordinatorResponse:
		for _, id := range c.request.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			res.Coordinators = append(res.Coordinators, kmsg.FindCoordinatorResponseCoordinator{Key: id, NodeID: 1})
		}
	case *kmsg.DescribeGroupsResponse:
		ids := c.request.(*kmsg.DescribeGroupsRequest).Groups
		c.batches = append(c.batches, ids)
		for _, id := range ids {
			res.Groups = append(res.Groups, kmsg.DescribeGroupsResponseGroup{Group: id})
		}
	case *kmsg.OffsetFetchResponse:
		offsets := []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 1}}
		topics := []kmsg.OffsetFetchResponseGroupTopic{{Topic: "t", Partitions: offsets}}
		for _, g := range c.request.(*kmsg.OffsetFetchRequest).Groups {
			res.Groups = append(res.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, Topics: topics})
		}
	}
}

func TestSurveyAsksInBatchesAndForRunningGroupsFirst(t *testing.T) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		coordinator := newCrowd(2500)
		c.Do(coordinator.play)
		for id, s := range group.Survey(c.Ctx, c.Client, coordinator.groups, time.Minute) {
			if s.MembersErr != nil || s.OffsetsErr != nil {
				c.Fatalf("%s: %v, %v", id, s.MembersErr, s.OffsetsErr)
			}
		}
		c.Do(func(*fakecluster.State) {
			if len(coordinator.batches) != 2 || !slices.Contains(coordinator.batches[0], "reply-99999999") {
				c.Errorf("%d batches, or the running group is not in the first", len(coordinator.batches))
			}
		})
	})
}

func TestReadersLeaveOutACrowdAndSaySo(t *testing.T) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		c.Do(newCrowd(group.MaxWithCrowds).play)
		readers, err := group.Readers(c.Ctx, c.Client, "t")
		c.Expect(err, "10000 groups without members, named reply-*, are left out")
		if !slices.Equal(group.IDs(readers), []string{"billing", "reply-99999999"}) {
			c.Errorf("%d readers", len(readers))
		}
	})
}

func TestListAsksForEmptyGroupsOnlyIfTheyAreWanted(t *testing.T) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		coordinator := newCrowd(2)
		c.Do(coordinator.play)
		for states, want := range map[string]int{"stable": 1, "Stable empty": 4, "": 4} {
			listed, err := group.List(c.Ctx, c.Client, group.Filter{States: strings.Fields(states)})
			c.Expect(err, "")
			c.Do(func(*fakecluster.State) {
				if len(listed) != want || slices.Contains(coordinator.states, "not_ready") != (want == 1) {
					c.Errorf("%q: %d groups, by the filter %q", states, len(listed), coordinator.states)
				}
			})
		}
	})
}
