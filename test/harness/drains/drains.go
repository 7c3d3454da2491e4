// Package drains lets tests drain brokers, and see which ones a cluster finds slow or has drained.
package drains

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/query"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/slowness"
	"weir/test/harness/testnode"
)

// ErrNoReport is the result of asking Apache Kafka or an older Weir for a report.
var ErrNoReport = errors.New("the broker has no such report")

// Begin drains a broker as an operator does. The request goes to the broker via.
func Begin(ctx context.Context, via *kgo.Broker, id int32) error {
	return AlterCluster(ctx, via, image.DrainKey(id), new(string(drain.Manual)))
}

// End returns a drained broker to service.
func End(ctx context.Context, via *kgo.Broker, id int32) error {
	return AlterCluster(ctx, via, image.DrainKey(id), nil)
}

// AlterCluster sets a config of all brokers, or deletes it if the value is nil.
func AlterCluster(ctx context.Context, via *kgo.Broker, key string, value *string) error {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: value}
	if value == nil {
		change.Op = kmsg.IncrementalAlterConfigOpDelete
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
	}}
	response, err := request.RequestWith(ctx, via)
	if err != nil {
		return err
	}
	result := response.Resources[0]
	err = kerr.ErrorForCode(result.ErrorCode)
	if err != nil && result.ErrorMessage != nil {
		return fmt.Errorf("%w: %s", err, *result.ErrorMessage)
	}
	return err
}

// Read returns what a broker knows about drains.
func Read(ctx context.Context, client *kgo.Client, id int32) (drain.Report, error) {
	return readReport(ctx, client, id, drain.ReportKey)
}

// ReadSlowness returns a broker's opinions of its followers.
func ReadSlowness(ctx context.Context, client *kgo.Client, id int32) (slowness.Report, error) {
	return readReport(ctx, client, id, slowness.ReportKey)
}

func readReport[T any](
	ctx context.Context, client *kgo.Client, id int32, key meaning.Report[T],
) (report T, err error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(id), ConfigNames: []string{key.Name()}},
	}
	response, err := request.RequestWith(ctx, client.Broker(int(id)))
	if err != nil {
		return report, err
	}
	if err := kerr.ErrorForCode(response.Resources[0].ErrorCode); err != nil {
		return report, err
	}
	values := query.ConfigValues(response.Resources[0])
	if !key.IsIn(values) {
		return report, ErrNoReport
	}
	err = key.Read(values, &report)
	return report, err
}

var (
	slowLine  = regexp.MustCompile(`broker (\d+) is slow:`)
	drainLine = regexp.MustCompile(`draining broker (\d+) automatically`)
)

// ListNamed returns the broker of each warning about a slow one in the controllers' logs.
func ListNamed(t testing.TB, c *testnode.Cluster) []int32 { return searchLogs(t, c, slowLine) }

// ListAutomatic returns the broker of each automatic drain in the controllers' logs.
func ListAutomatic(t testing.TB, c *testnode.Cluster) []int32 { return searchLogs(t, c, drainLine) }

func searchLogs(t testing.TB, c *testnode.Cluster, line *regexp.Regexp) (ids []int32) {
	t.Helper()
	for _, n := range c.Controllers() {
		for _, match := range line.FindAllStringSubmatch(n.LogText(t), -1) {
			id, err := strconv.ParseInt(match[1], 10, 32)
			if err != nil {
				t.Fatal(err)
			}
			ids = append(ids, int32(id))
		}
	}
	return ids
}

// AwaitBalance waits for full ISRs, and elects the preferred leaders. Only then can every broker judge the others.
func AwaitBalance(t testing.TB, admin *kadm.Client) {
	t.Helper()
	testnode.Until(t, 4*testnode.Patience, "full ISRs and preferred leaders", func() error {
		if _, err := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil); err != nil {
			return err
		}
		topics, err := admin.ListTopics(t.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if len(p.ISR) != len(p.Replicas) || p.Leader != p.Replicas[0] {
				err = fmt.Errorf("a partition is %+v", p)
			}
		})
		return err
	})
}
