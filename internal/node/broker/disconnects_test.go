package broker_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRestartedConsumerDoesNotWaitForItsOldSession(t *testing.T) {
	t.Parallel()
	n := startNoticeNode(t, "offsets.topic.num.partitions=1\ngroup.initial.rebalance.delay.ms=0\n")
	setting := []kadm.AlterConfig{{Name: "weir.group.disconnect.timeout.ms", Value: new("1")}}
	altered, err := kadm.NewClient(n.client).AlterBrokerConfigs(t.Context(), setting)
	if err != nil || altered[0].Err != nil {
		t.Fatal(altered, err)
	}
	for run := range 2 {
		client, err := kgo.NewClient(kgo.SeedBrokers(n.client.OptValue(kgo.SeedBrokers).([]string)...))
		if err != nil {
			t.Fatal(err)
		}
		join := &kmsg.JoinGroupRequest{
			Group: "g", SessionTimeoutMillis: 120_000, RebalanceTimeoutMillis: 120_000,
			ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		res, err := join.RequestWith(ctx, client)
		if err == nil && res.ErrorCode == kerr.MemberIDRequired.Code {
			join.MemberID = res.MemberID
			res, err = join.RequestWith(ctx, client)
		}
		cancel()
		client.Close()
		if err != nil || len(res.Members) != 1 {
			t.Fatalf("run %d does not lead a group of one: %+v, %v", run, res, err)
		}
	}
}
