package watch

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/slowness"
	"weir/internal/ops/admin"
)

func TestReportsOfSilentBrokersDoNotCount(t *testing.T) {
	var m model
	m.resume(at(0))
	describe(&m, at(0), 0, led(1, 0, 1, 2), led(1, 0, 1))
	complaint := slowness.Report{Peers: []slowness.Peer{{Broker: 3, Opinion: slowness.Slow, WaitMs: 70}}}
	drains := drain.Report{Drained: map[int32]drain.Origin{3: drain.Manual}}
	m.brokers[1].reports = &reports{slowness: complaint}
	m.brokers[2].reports = &reports{slowness: complaint, drains: drains}

	s := m.snapshot(at(0))
	if slow, isSlow := s.FindSlow(3); !isSlow || len(slow.Waits) != 2 || !s.KnowsDrains {
		t.Errorf("slow brokers: %+v", s.Slow)
	}
	spared, needed := s.DetailedRole(s.Partitions[0], 3), s.DetailedRole(s.Partitions[1], 3)
	if spared != Spared || needed != admin.Lagging {
		t.Errorf("the drained replica is %v where the ISR can spare it, and %v where it cannot", spared, needed)
	}

	m.brokers[2].failed = true
	if s := m.snapshot(at(1)); len(s.Slow) > 0 || s.IsDrained(3) {
		t.Errorf("the last report of a silent broker counts: %+v, %+v", s.Slow, s.Brokers)
	}
}

type configsResponder kmsg.DescribeConfigsResponseResource

func (r configsResponder) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	rows := []kmsg.DescribeConfigsResponseResource{kmsg.DescribeConfigsResponseResource(r)}
	return &kmsg.DescribeConfigsResponse{Resources: rows}, nil
}

func TestResponsesWithoutReports(t *testing.T) {
	malformed := []kmsg.DescribeConfigsResponseResourceConfig{{Name: drain.ReportKey.Name(), Value: new("[")}}
	for name, c := range map[string]struct {
		row   configsResponder
		fails bool
	}{
		"Apache Kafka": {},
		"denied":       {configsResponder{ErrorCode: kerr.ClusterAuthorizationFailed.Code}, true},
		"malformed":    {configsResponder{Configs: malformed}, true},
	} {
		if read, err := requestReports(t.Context(), c.row, 1); read != nil || (err != nil) != c.fails {
			t.Errorf("%s: %+v, %v", name, read, err)
		}
	}
}
