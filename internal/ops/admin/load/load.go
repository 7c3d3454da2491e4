// Package load reads the brokers' accounting and merges it: who causes the load, who uses a topic, and what grows.
// Commands, the doctor and the console share it. A broker that cannot report is listed as not measured.
package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/client"
)

// reportTimeout is how long a silent broker holds up the result.
const reportTimeout = 3 * time.Second

// ErrNoReport is the cause for a broker that keeps no accounts.
var ErrNoReport = errors.New("it runs Apache Kafka")

// Unmeasured is a broker whose share is missing.
type Unmeasured struct {
	Broker int32
	Cause  error
}

func (u Unmeasured) String() string {
	return fmt.Sprintf("broker %d is not measured: %v", u.Broker, u.Cause)
}

// Load is the reports of all brokers.
type Load struct {
	Reports    map[int32]traffic.Report
	Unmeasured []Unmeasured // in the order of ids
}

// Read asks all brokers at once.
func Read(ctx context.Context, c *client.Client) (Load, error) {
	brokers, err := listBrokers(ctx, c)
	if err != nil {
		return Load{}, err
	}
	return readReports(ctx, c, brokers, reportTimeout), nil
}

// ReadFrom asks some brokers, and waits for them at most for timeout.
func ReadFrom(ctx context.Context, c *client.Client, ids []int32, timeout time.Duration) Load {
	return readReports(ctx, c, toBrokers(ids), timeout)
}

func toBrokers(ids []int32) (brokers []broker) {
	for _, id := range ids {
		brokers = append(brokers, broker{NodeID: id})
	}
	return brokers
}

func readReports(ctx context.Context, c *client.Client, brokers []broker, timeout time.Duration) Load {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	l := Load{Reports: map[int32]traffic.Report{}}
	reports, errs := askAll(brokers, func(id int32) (traffic.Report, error) { return readReport(ctx, c, id) })
	for i, b := range brokers {
		if errs[i] != nil {
			l.Unmeasured = append(l.Unmeasured, Unmeasured{b.NodeID, errs[i]})
		} else {
			l.Reports[b.NodeID] = reports[i]
		}
	}
	return l
}

type broker = kmsg.DescribeClusterResponseBroker

// listBrokers includes the brokers that are down, because their share is missing too.
func listBrokers(ctx context.Context, c *client.Client) ([]broker, error) {
	cluster, err := c.Cluster(ctx, "describeCluster", true)
	if err != nil {
		return nil, err
	}
	if len(cluster.Brokers) == 0 {
		return nil, errors.New("the cluster lists no brokers")
	}
	slices.SortFunc(cluster.Brokers, func(a, b broker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return cluster.Brokers, nil
}

func askAll[T any](brokers []broker, ask func(id int32) (T, error)) ([]T, []error) {
	const parallelRequests = 1024 // so that none waits for a silent one
	results, errs := make([]T, len(brokers)), make([]error, len(brokers))
	clock.All(clock.System{}, len(brokers), parallelRequests, func(i int) {
		if brokers[i].IsFenced {
			errs[i] = errors.New("it is down")
			return
		}
		results[i], errs[i] = ask(brokers[i].NodeID)
	})
	return results, errs
}

func readReport(ctx context.Context, c *client.Client, id int32) (traffic.Report, error) {
	values, err := readBrokerReport(ctx, c, id, id, meaning.ReportTraffic)
	if err != nil {
		return traffic.Report{}, err
	}
	return traffic.ParseReport(values[meaning.ReportTraffic])
}

// readBrokerReport returns values that have the key, or an error.
func readBrokerReport(ctx context.Context, c *client.Client, node, id int32, key string) (client.ConfigValues, error) {
	row, err := c.DescribeKeys(ctx, node, client.BrokerResource(id), key)
	values := client.ValuesOf(row)
	if _, isReported := values[key]; !isReported {
		return nil, cmp.Or(err, ErrNoReport)
	}
	return values, nil
}
