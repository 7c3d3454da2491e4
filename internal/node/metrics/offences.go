package metrics

import (
	"weir/internal/node/measure/traffic"
)

// RegisterOffences exports the records that lack the schemas which their topics require. Only withNames names the
// most recent senders.
func (r *Registry) RegisterOffences(read func() map[string]traffic.Offences, withNames bool) {
	const (
		invalid   = "weir_schema_invalid_records_total"
		unchecked = "weir_schema_unchecked_records_total"
		offender  = "weir_schema_offender_records"
	)
	table := []desc{
		{invalid, "Records without the required schema, refused or stored in a trial.", []string{"topic", "outcome"}},
		{unchecked, "Records that were stored although their schema could not be checked.", []string{"topic"}},
		{offender, "Such invalid records of a recent sender.", []string{"topic", "user", "client_id"}},
	}
	r.show(table, func(e emitter) {
		var offenders []traffic.Offender
		for topic, o := range read() {
			e.counter(invalid, o.Refused, topic, "refused")
			e.counter(invalid, o.Stored, topic, "stored")
			e.counter(unchecked, o.Unchecked, topic)
			offenders = append(offenders, o.Offenders...)
		}
		if !withNames {
			return
		}
		offenders = traffic.MergeOffenders(offenders)
		for _, o := range offenders[:min(len(offenders), maxClients)] {
			e.gauge(offender, o.Refused+o.Stored, o.Topic, o.User, o.ID)
		}
	})
}
