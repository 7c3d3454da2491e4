package metrics

import (
	"strconv"

	"weir/internal/common/base/tally"
	"weir/internal/node/metadata/slowness"
)

var slownessTable = [...]desc{
	{
		"weir_follower_wait_seconds",
		"How long another broker takes to confirm this leader's appends; 0 without recent writes.",
		[]string{"follower"},
	},
	{
		"weir_follower_opinion",
		"1 for how this leader rates another broker: normal, slow, busy or unknown.",
		[]string{"follower", "opinion"},
	},
	{
		"weir_broker_peak_bytes_per_second",
		"The most that this broker has written and served in one of the last seconds.",
		[]string{"id"},
	},
	{"weir_broker_drained", "1 while this broker is drained, else 0.", []string{"id"}},
}

// RegisterSlowness exports what a broker has measured of its followers, and whether it is drained.
func (r *Registry) RegisterSlowness(broker int32, read func() slowness.Report, isDrained func() bool) {
	id := strconv.Itoa(int(broker))
	r.show(slownessTable[:], func(e emitter) {
		report := read()
		for _, p := range report.Peers {
			follower := strconv.Itoa(int(p.Broker))
			e.float("weir_follower_wait_seconds", p.WaitMs/1000, follower)
			e.gauge("weir_follower_opinion", 1, follower, string(p.Opinion))
		}
		e.gauge("weir_broker_peak_bytes_per_second", report.BytesPerSecond, id)
		e.gauge("weir_broker_drained", int64(tally.OneIf(isDrained())), id)
	})
}
