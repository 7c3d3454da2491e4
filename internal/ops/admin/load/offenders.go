package load

import (
	"time"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/cli"
)

// ListOffenders returns who has sent records without the schemas that a topic requires, the most recent first.
func (l Load) ListOffenders() []traffic.Offender {
	var all []traffic.Offender
	for _, report := range l.Reports {
		all = append(all, report.Offenders...)
	}
	return traffic.MergeOffenders(all)
}

// TabulateOffenders shows each offender's counts and last offence.
func TabulateOffenders(offenders []traffic.Offender, isData bool) cli.Table {
	t := cli.Table{Columns: []string{
		"topic", "user", "client", "refused", "stored", "last", "partition", "offset", "reason",
	}}
	if isData {
		t.Columns[2] = "clientId"
	}
	for _, o := range offenders {
		var offset any // a refused record has none
		if o.Offset >= 0 {
			offset = o.Offset
		}
		var user, id, last any = o.User, o.ID, time.UnixMilli(o.Last.WallMs).UTC()
		if !isData {
			user, id = DescribeUser(o.Client), DescribeID(o.Client)
			last = (time.Duration(o.Last.AgeMs) * time.Millisecond).Round(time.Second).String() + " ago"
		}
		if o.ManyUsers { // hidden from this viewer
			user, id = nil, nil
		}
		t.Add(o.Topic, user, id, o.Refused, o.Stored, last, o.Partition, offset, o.Reason)
	}
	return t
}
