package metrics

import (
	"cmp"
	"maps"
	"slices"

	"weir/internal/node/measure/traffic"
)

// maxClients is how many clients have series of their own.
const maxClients = 20

// RegisterTraffic exports the load of the heaviest clients, and one sum for the other nodes and one for the rest.
// Without names it exports only the sums.
func (r *Registry) RegisterTraffic(read func() traffic.Report, withNames bool) {
	labels := []string{"user", "client_id"}
	table := []desc{
		{"weir_client_busy_threads", "Threads at work for a client, on average over 10 to 15 s.", labels},
		{"weir_client_requests_per_second", "A client's requests, over the same time.", labels},
		{"weir_client_errors_per_second", "A client's requests that got an error, over the same time.", labels},
		{"weir_client_in_bytes_per_second", "Bytes of a client's requests, over the same time.", labels},
		{"weir_client_out_bytes_per_second", "Bytes of the responses to a client, over the same time.", labels},
	}
	limit := 0
	if withNames {
		limit = maxClients
	}
	r.show(table, func(e emitter) {
		report := read()
		seconds := float64(report.NowMs) / 1000
		for who, c := range sumByLabels(report.Rows, limit) {
			e.float("weir_client_busy_threads", float64(c.BusyNanos)/1e9/seconds, who.user, who.id)
			e.float("weir_client_requests_per_second", float64(c.Requests)/seconds, who.user, who.id)
			e.float("weir_client_errors_per_second", float64(c.Errors)/seconds, who.user, who.id)
			e.float("weir_client_in_bytes_per_second", float64(c.BytesIn)/seconds, who.user, who.id)
			e.float("weir_client_out_bytes_per_second", float64(c.BytesOut)/seconds, who.user, who.id)
		}
	})
}

type clientLabels struct{ user, id string }

func sumByLabels(rows []*traffic.Row, limit int) map[clientLabels]*traffic.Counts {
	var nodes, rest traffic.Counts
	sums := map[clientLabels]*traffic.Counts{}
	for _, row := range rows {
		who := clientLabels{row.User, row.ID}
		if row.ManyIDs {
			who.id = overflowLabel
		}
		switch {
		case row.Kind == traffic.Node:
			nodes.Add(row.Now)
		case row.ManyUsers:
			rest.Add(row.Now)
		default:
			sums[who] = cmp.Or(sums[who], new(traffic.Counts))
			sums[who].Add(row.Now)
		}
	}
	ranked := slices.SortedFunc(maps.Keys(sums), func(a, b clientLabels) int {
		return cmp.Or(cmp.Compare(sums[b].BusyNanos, sums[a].BusyNanos),
			cmp.Compare(a.user, b.user), cmp.Compare(a.id, b.id))
	})
	for _, who := range ranked[min(limit, len(ranked)):] {
		rest.Add(*sums[who])
		delete(sums, who)
	}
	sums[clientLabels{overflowLabel, overflowLabel}] = &rest
	sums[clientLabels{overflowLabel, `"nodes"`}] = &nodes
	return sums
}
