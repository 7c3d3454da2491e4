package metrics

import (
	"weir/internal/common/base/escape"
	"weir/internal/node/quota"
	"weir/internal/node/quota/clients"
)

// overflowLabel cannot be a client's label: escape.Name never quotes a plain name.
const overflowLabel = `"others"`

var quotaTable = [...]desc{
	{"weir_quota_throttled_requests_total", "Requests that exceeded a client quota.", []string{"quota"}},
	{"weir_quota_throttle_milliseconds_total", "Sum of the throttle times of requests that exceeded a client quota.", []string{"quota"}},
	{"weir_quota_groups", "Groups of clients that share a quota and have used it recently.", []string{"quota"}},
	{"weir_quota_omitted_clients", "Users or client ids whose series were cut from this scrape.", []string{"quota"}},
}

// activityTable has the names that the JMX exporter gives with Confluent's configuration. That has no rule for
// mutations, whose names follow the same pattern.
var activityTable = [...]struct{ rate, throttle, unit string }{
	quota.Produce: {"kafka_server_produce_byte_rate", "kafka_server_produce_throttle_time", "bytes per second"},
	quota.Fetch:   {"kafka_server_fetch_byte_rate", "kafka_server_fetch_throttle_time", "bytes per second"},
	quota.Request: {"kafka_server_request_request_time", "kafka_server_request_throttle_time", "percent of a thread"},
	quota.Mutation: {
		"kafka_server_controllermutation_mutation_rate", "kafka_server_controllermutation_throttle_time",
		"partitions per second",
	},
}

// RegisterQuotas exports the totals of each kind of quota, and the rate and throttling of the clients that have one.
func (r *Registry) RegisterQuotas(quotas *clients.Quotas) {
	table, labels := quotaTable[:], []string{"user", "client_id"}
	for kind := range quota.Kinds {
		names, key := activityTable[kind], kind.String()
		table = append(table,
			desc{names.rate, "Use of " + key + " over the quota's window, in " + names.unit + ".", labels},
			desc{names.throttle, "Average throttle time of the latest requests over " + key + ", in ms.", labels})
	}
	r.show(table, func(e emitter) {
		for kind := range quota.Kinds {
			stats := quotas.Stats(kind)
			e.counter("weir_quota_throttled_requests_total", stats.Throttled, kind.String())
			e.counter("weir_quota_throttle_milliseconds_total", stats.ThrottleMs, kind.String())
			e.gauge("weir_quota_groups", int64(stats.Groups), kind.String())
			e.emitActivity(kind, quotas.ListActivity(kind))
		}
	})
}

func (e emitter) emitActivity(kind quota.Kind, all []quota.Activity) {
	shown := quota.SelectShown(all)
	e.gauge("weir_quota_omitted_clients", int64(len(all)-len(shown)), kind.String())
	for _, a := range shown {
		user, id := escape.Name(a.User), escape.Name(a.ID)
		if a.Overflow {
			id = overflowLabel
		}
		e.float(activityTable[kind].rate, a.Rate, user, id)
		e.float(activityTable[kind].throttle, a.ThrottleMs, user, id)
	}
}
