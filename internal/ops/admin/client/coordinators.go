package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/ops/cli"
)

// ErrCoordinatorOffline means that a listing lacks the groups or transactions of a partition without a leader.
var ErrCoordinatorOffline = errors.New("a coordinator is offline")

// sendToCoordinators sends a listing to all brokers. No broker says what it leaves out, so the list is complete only if
// each partition of the coordinators' topic has kept one leader, which has responded. Other brokers may fail.
func (c *Client) sendToCoordinators(
	ctx context.Context, topic string, newRequest func() kmsg.Request,
) []kgo.ResponseShard {
	if !c.rights.hidesTopic(ctx, topic) {
		c.noteTopic(topic)
	}
	cluster, err := BrokersRequest().RequestWith(ctx, Library(c))
	if err != nil {
		return []kgo.ResponseShard{{Err: err}}
	}
	leaders, err := c.findLeaders(ctx, topic)
	if err != nil {
		return []kgo.ResponseShard{{Err: err}}
	}
	ids := slices.DeleteFunc(slices.Clone(leaders), func(id int32) bool { return id < 0 })
	for _, b := range cluster.Brokers {
		ids = append(ids, b.NodeID)
	}
	if len(ids) == 0 {
		return []kgo.ResponseShard{{Err: kerr.CoordinatorNotAvailable}}
	}
	slices.Sort(ids)
	shards := c.sendToEach(ctx, slices.Compact(ids), newRequest)
	err = c.checkLeaders(ctx, topic, leaders)
	if err == nil || errors.Is(err, ErrCoordinatorOffline) {
		shards = slices.DeleteFunc(shards, func(s kgo.ResponseShard) bool {
			return s.Err != nil && leaders != nil && !slices.Contains(leaders, s.Meta.NodeID)
		})
	}
	if err != nil {
		shards = append(shards, kgo.ResponseShard{Err: err})
	}
	return shards
}

func (c *Client) sendToEach(ctx context.Context, ids []int32, newRequest func() kmsg.Request) []kgo.ResponseShard {
	shards := make([]kgo.ResponseShard, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		s := &shards[i]
		s.Meta.NodeID, s.Req = id, newRequest()
		wg.Go(func() { s.Resp, s.Err = c.sendToBroker(ctx, id, s.Req) })
	}
	wg.Wait()
	return shards
}

// checkLeaders fails if the leaders have changed, which makes the caller retry, or if one is missing.
func (c *Client) checkLeaders(ctx context.Context, topic string, before []int32) error {
	now, err := c.findLeaders(ctx, topic)
	if err != nil {
		return err
	}
	if !slices.Equal(before, now) {
		return kerr.NotCoordinator
	}
	if offline := slices.Index(now, -1); offline >= 0 {
		text := fmt.Sprintf("%s-%d has no leader, so its coordinator is offline", topic, offline)
		return &cli.Failure{Text: text, Hint: "weir doctor shows why", Code: 1, Cause: ErrCoordinatorOffline}
	}
	return nil
}

// findLeaders returns the leader of each partition of a coordinators' topic, or nil if it is missing or hidden.
// Few users may describe that topic, so Weir's brokers also report its leaders to anybody.
func (c *Client) findLeaders(ctx context.Context, topic string) (leaders []int32, _ error) {
	report, err := c.readLeadersReport(ctx)
	if err != nil {
		return nil, err
	}
	if report != "" {
		var byTopic map[string][]int32
		err := json.Unmarshal([]byte(report), &byTopic)
		return byTopic[topic], err
	}
	if c.rights.hidesTopic(ctx, topic) {
		return nil, nil
	}
	resp, err := c.sendToAny(ctx, MetadataRequest(topic))
	if err != nil {
		return nil, err
	}
	for _, t := range resp.(*kmsg.MetadataResponse).Topics {
		slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int {
			return int(a.Partition - b.Partition)
		})
		for _, p := range t.Partitions {
			leaders = append(leaders, p.Leader)
		}
	}
	return leaders, nil
}

// readLeadersReport returns "" if the broker has no such report.
func (c *Client) readLeadersReport(ctx context.Context) (string, error) {
	if c.rights.deniesReports(ctx) {
		return "", nil
	}
	req := ConfigsRequest([]string{meaning.ReportCoordinators}, Resource{Type: kmsg.ConfigResourceTypeBroker})
	resp, err := c.sendToAny(ctx, req)
	if err != nil && c.anyServerLacks(ctx, req) { // before Kafka 0.11
		return "", nil
	}
	if err != nil {
		return "", err
	}
	row, err := Single(resp.(*kmsg.DescribeConfigsResponse).Resources)
	return ValuesOf(row)[meaning.ReportCoordinators], err
}
