package fakecluster

import (
	"encoding/json"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/node/measure/traffic"
)

// Address returns that of broker 1.
func (c *Cluster) Address() string { return "127.0.0.1:" + strconv.Itoa(int(c.ports[0])) }

// ReportLoop makes broker 1 report that the client spinner of user shop asks for metadata in a loop.
func (c *Cluster) ReportLoop() {
	const requests, busyNanos = 90_000, 5e9
	report, err := json.Marshal(traffic.Report{NowMs: 10_000, Rows: []*traffic.Row{{
		Source: traffic.Source{Client: traffic.Client{User: "shop", ID: "spinner"}},
		Now:    traffic.Counts{Requests: requests, BusyNanos: busyNanos},
		APIs:   []traffic.API{{Key: kmsg.Metadata.Int16(), Requests: requests, BusyNanos: busyNanos}},
	}}})
	c.Expect(err, "")
	c.Do(func(s *State) { s.Configs["1"][meaning.ReportTraffic] = string(report) })
}

// FailQuotas makes every read of the quotas fail.
func (s *State) FailQuotas() {
	s.After = func(res kmsg.Response) {
		if quotas, ok := res.(*kmsg.DescribeClientQuotasResponse); ok {
			quotas.ErrorCode = kerr.UnknownServerError.Code
		}
	}
}
