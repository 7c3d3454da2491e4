package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/filling"
	"weir/internal/ops/admin/load"
)

// Filling is what the brokers know about the growth on their disks.
type Filling struct {
	Forecasts load.Forecasts

	// The rest is read only if a disk is reported.
	Uses      map[string]*load.TopicUse
	Load      load.Load
	Quotas    []admin.Quota
	QuotasErr error
}

func (f *Filling) addForecast(broker int32, forecast load.Forecast) {
	if f.Forecasts == nil {
		f.Forecasts = load.Forecasts{}
	}
	f.Forecasts[broker] = forecast
}

// readForecasts does not count it as a fault that a broker has no such report. A lack of rights has been reported with
// the broker's settings.
func (r *reader) readForecasts(ctx context.Context) error {
	forecasts := load.ReadForecasts(ctx, r.Client, r.Living(), loadTimeout)
	for _, id := range r.Living() {
		r.Filling.addForecast(id, forecasts[id])
		if err := forecasts[id].Err; err != nil && !errors.Is(err, load.ErrNoReport) && !client.IsUnauthorized(err) {
			r.skip(fmt.Sprintf("the growth on the disks of broker %d", id), err)
		}
	}
	return nil
}

// readWriters finds out who fills the disks that will be reported, and whom a quota would slow.
func (r *reader) readWriters(ctx context.Context) error {
	var topics []string
	for _, d := range r.listShortDisks() {
		topics = append(topics, filling.ListTopics(d.forecast)...)
	}
	if len(topics) == 0 {
		return nil
	}
	slices.Sort(topics)
	uses, err := load.ReadTopicUse(ctx, r.Client, slices.Compact(topics)...)
	if err != nil {
		return err
	}
	r.Filling.Uses = uses
	r.Filling.Load = load.ReadFrom(ctx, r.Client, r.Living(), loadTimeout)
	r.Filling.Quotas, r.Filling.QuotasErr = admin.ReadQuotas(ctx, r.Client)
	return nil
}
