package protection

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// The limit is only in the broker's file, so the controller has to learn it from the registration.
func TestTopicLoopIsRefusedAndNamed(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{
			{Roles: testnode.ControllerOnly},
			{Roles: testnode.BrokerOnly, Props: map[string]string{"weir.partitions.max.bytes": "1048576"}},
		},
		Props: map[string]string{"auto.create.topics.enable": "true", "num.partitions": "12"},
	})
	c.Start(t)
	broker := c.Node(2)
	client := broker.Client(t, kgo.ClientID("session-router"))
	askFor := func(names ...string) map[string]error {
		req := kmsg.MetadataRequest{AllowAutoTopicCreation: true}
		for _, name := range names {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		res, err := req.RequestWith(t.Context(), client)
		must(t, err)
		results := map[string]error{}
		for _, row := range res.Topics {
			results[*row.Topic] = kerr.ErrorForCode(row.ErrorCode)
		}
		return results
	}
	testnode.Until(t, testnode.Patience, "the first topic", func() error { return askFor("first")["first"] })

	var created atomic.Int32
	var wg sync.WaitGroup
	for i := range 30 {
		admin := kadm.NewClient(broker.Client(t, kgo.ClientID("session-router")))
		wg.Go(func() {
			_, err := admin.CreateTopic(t.Context(), 12, 1, nil, fmt.Sprint("session-", i))
			if err == nil {
				created.Add(1)
			} else if !errors.Is(err, kerr.PolicyViolation) {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if created.Load() != 9 {
		t.Fatalf("%d more topics were created, but 9 fit", created.Load())
	}
	results := askFor("next", "first")
	if !errors.Is(results["next"], kerr.UnknownTopicOrPartition) || results["first"] != nil {
		t.Errorf("at the limit, Metadata returns %v", results)
	}
	expect(t, broker, "doctor --quick", 1, "with client id session-router (120 partitions in 10 topics)")

	expect(t, broker, "topic delete first --yes", 0, "")
	testnode.Until(t, testnode.Patience, "room after a deletion", func() error { return askFor("next")["next"] })
	expect(t, broker, "topic create last", 1, "raise weir.partitions.max.bytes")
	expect(t, broker, "cluster set weir.partitions.max.bytes=-1", 0, "")
	expect(t, broker, "topic create last", 0, "")

	// Eleven topics take 91 % of this limit, and one more fits.
	expect(t, broker, "cluster set weir.partitions.max.bytes=1230000", 0, "")
	testnode.Until(t, testnode.Patience, "the lower limit", func() error {
		res, err := kadm.NewClient(client).ValidateCreateTopics(t.Context(), 24, 1, nil, "large")
		if err == nil && !errors.Is(res["large"].Err, kerr.PolicyViolation) {
			return fmt.Errorf("the result is %+v", res["large"])
		}
		return err
	})
	if err := askFor("automatic")["automatic"]; !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("an automatic creation near the limit returns %v", err)
	}
	expect(t, broker, "topic create deliberate", 0, "")
	testnode.Until(t, testnode.Patience, "an internal topic", func() error { return askFor("_schemas")["_schemas"] })
}

func TestSmallControllerLimitsPartitions(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{
		{Roles: testnode.ControllerOnly, Props: map[string]string{"weir.partitions.max.bytes": "1048576"}},
		{Roles: testnode.BrokerOnly},
	}})
	c.Start(t)
	admin := kadm.NewClient(c.Node(2).Client(t))
	testnode.Until(t, testnode.Patience, "the controller's limit", func() error {
		res, err := admin.ValidateCreateTopics(t.Context(), 2100, 1, nil, "large")
		if err == nil && !errors.Is(res["large"].Err, kerr.PolicyViolation) {
			return fmt.Errorf("the result is %+v", res["large"])
		}
		return err
	})
}
