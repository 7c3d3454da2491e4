package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/slowness"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// reports are what one broker says about drains and slow followers. They take DESCRIBE_CONFIGS on the cluster.
type reports struct {
	drains   drain.Report
	slowness slowness.Report
}

// readReports returns false if the broker has frozen meanwhile, which is noticed as during a probe.
func (r *run) readReports(ctx context.Context, b *brokerModel, address string, gate *describeGate) (responds bool) {
	defer r.markRead(&r.hasReports)
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var read *reports
	err := gate.try(ctx, func() (err error) {
		r.update(func(_ *model, now time.Time) { b.probed = now })
		read, err = requestReports(ctx, endpoint{&r.probes, address}, b.ID)
		return err
	})
	responds = ctx.Err() == nil
	r.update(func(*model, time.Time) {
		b.reports, b.reportsErr = read, err
		b.failed, b.probed = !responds, time.Time{}
	})
	return responds
}

// requestReports returns nil for Apache Kafka.
func requestReports(ctx context.Context, from kmsg.Requestor, broker int32) (*reports, error) {
	keys := []string{drain.ReportKey.Name(), slowness.ReportKey.Name()}
	req := client.ConfigsRequest(keys, client.BrokerResource(broker))
	resp, err := req.RequestWith(ctx, from)
	if err != nil {
		return nil, err
	}
	row, err := client.Single(resp.Resources)
	if err == nil {
		err = client.Refused(row.ErrorCode, row.ErrorMessage)
	}
	values := client.ValuesOf(row)
	if err != nil || !drain.ReportKey.IsIn(values) {
		return nil, err
	}
	var read reports
	err = errors.Join(drain.ReportKey.Read(values, &read.drains), slowness.ReportKey.Read(values, &read.slowness))
	if err != nil {
		return nil, fmt.Errorf("reading the reports of broker %d: %w", broker, err)
	}
	return &read, nil
}

// combineReports uses only the brokers that respond, because the last reports of the others grow old.
func (m *model) combineReports(s *Snapshot) {
	drained, measured := map[int32]drain.Origin{}, map[int32]slowness.Report{}
	for _, broker := range s.Brokers {
		b := m.brokers[broker.ID]
		if b.State != admin.Up {
			continue
		}
		s.ReportsErr = cmp.Or(s.ReportsErr, b.reportsErr)
		if b.reports != nil {
			s.KnowsDrains = true
			measured[b.ID] = b.reports.slowness
			// A union does not flicker while the brokers learn of a change one after another.
			maps.Copy(drained, b.reports.drains.Drained)
		}
	}
	s.SetDrains(drained)
	s.Slow = admin.FindSlowBrokers(s.Brokers, measured)
}
