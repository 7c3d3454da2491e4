package load

import (
	"cmp"
	"context"
	"time"

	"weir/internal/node/measure/capacity"
	"weir/internal/ops/admin/client"
)

// Forecast is a broker's report about its disks, or the reason why it is not measured.
type Forecast struct {
	capacity.Report
	Err error
}

// Forecasts has them by broker.
type Forecasts map[int32]Forecast

// Find returns the forecast for a log directory, and false if it is not measured.
func (all Forecasts) Find(broker int32, path string) (capacity.Forecast, bool) {
	for _, d := range all[broker].Dirs {
		if d.Path == path {
			return d.Forecast, d.Total > 0
		}
	}
	return capacity.Forecast{}, false
}

// ReadForecasts asks some brokers at once, and waits for them at most for timeout.
func ReadForecasts(ctx context.Context, c *client.Client, ids []int32, timeout time.Duration) Forecasts {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	read, _ := askAll(toBrokers(ids), func(id int32) (Forecast, error) { return ReadForecast(ctx, c, id, id), nil })
	all := Forecasts{}
	for i, id := range ids {
		all[id] = read[i]
	}
	return all
}

// ReadForecast sends its request to node, which is the broker's id or client.AnyNode.
func ReadForecast(ctx context.Context, c *client.Client, node, broker int32) Forecast {
	values, err := readBrokerReport(ctx, c, node, broker, capacity.ReportKey.Name())
	var report capacity.Report
	if err := cmp.Or(err, capacity.ReportKey.Read(values, &report)); err != nil {
		return Forecast{Err: err}
	}
	return Forecast{Report: report}
}
