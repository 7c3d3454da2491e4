package traffic

import (
	"cmp"
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/common/protocol/uuid"
)

const (
	// maxTopicOffenders bounds the offenders of one topic. Beyond maxOffenders in all, a topic gains only its first.
	maxTopicOffenders, maxOffenders = 16, 2048
	maxReportOffenders              = 200
	maxReasonBytes                  = 300
)

// Offence is the records of one batch that lack the schemas which their topic requires.
type Offence struct {
	TopicID        uuid.UUID
	Topic          string
	User, ClientID string // have passed through SanitizeName
	Partition      int32
	Offset         int64 // of the record that Reason is about, unless IsRefused
	Reason         string
	IsRefused      bool
	Records        int64
	Unchecked      int64 // further records, which were stored without a verdict
}

// OffenceCounts are numbers of offending records since a broker started.
type OffenceCounts struct {
	Refused int64 `json:"refused"`
	Stored  int64 `json:"stored"` // during a trial
}

func (c *OffenceCounts) add(other OffenceCounts) {
	c.Refused += other.Refused
	c.Stored += other.Stored
}

// Offender is a client that has sent offending records to a topic, with the last of its offences.
type Offender struct {
	Topic string `json:"topic"`
	Client
	OffenceCounts
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"` // -1 if the record was refused
	Reason    string `json:"reason"` // has nothing of the record's content
	Last      Last   `json:"last"`
}

// Offences are those of one topic.
type Offences struct {
	OffenceCounts
	Unchecked int64 `json:"unchecked"`
	// Offenders begins with the most recent. The counts also cover those that have been forgotten.
	Offenders []Offender `json:"offenders,omitempty"`
}

// Add adds the offences at another broker.
func (o *Offences) Add(other Offences) {
	o.add(other.OffenceCounts)
	o.Unchecked += other.Unchecked
	o.Offenders = MergeOffenders(append(o.Offenders, other.Offenders...))
}

// MergeOffenders joins the entries of one client and topic, and puts the most recent first. It reorders its argument.
func MergeOffenders(all []Offender) (merged []Offender) {
	type key struct {
		topic  string
		client Client
	}
	slices.SortFunc(all, compareOffenders)
	places := map[key]int{}
	for _, o := range all {
		if i, isKnown := places[key{o.Topic, o.Client}]; isKnown {
			merged[i].add(o.OffenceCounts)
			continue
		}
		places[key{o.Topic, o.Client}] = len(merged)
		merged = append(merged, o)
	}
	return merged
}

func compareOffenders(a, b Offender) int {
	return cmp.Or(cmp.Compare(a.Last.AgeMs, b.Last.AgeMs), cmp.Compare(a.Topic, b.Topic), a.Compare(b.Client))
}

// offences is how a table keeps Offences.
type offences struct {
	counts    OffenceCounts
	unchecked int64
	offenders []offender // the most recent last
}

type offender struct {
	Offender
	last ClockReading
}

// AddOffence counts an offence, and remembers its sender.
func (t *Table) AddOffence(o Offence, now ClockReading) {
	used := t.findTopic(o.TopicID, o.Topic, now)
	if used.offences == nil {
		used.offences = new(offences)
	}
	all := used.offences
	all.unchecked += o.Unchecked
	if o.Records == 0 {
		return
	}
	latest := Offender{
		Topic: o.Topic, Client: Client{User: o.User, ID: o.ClientID}, OffenceCounts: OffenceCounts{Stored: o.Records},
		Partition: o.Partition, Offset: o.Offset, Reason: escape.Truncated(o.Reason, maxReasonBytes),
	}
	if o.IsRefused {
		latest.OffenceCounts, latest.Offset = OffenceCounts{Refused: o.Records}, -1
	}
	all.counts.add(latest.OffenceCounts)
	replaced := slices.IndexFunc(all.offenders, func(old offender) bool { return old.Client == latest.Client })
	switch n := len(all.offenders); {
	case replaced >= 0:
		latest.add(all.offenders[replaced].OffenceCounts)
	case n == maxTopicOffenders || n > 0 && t.offenders >= maxOffenders:
		// A user who invents client ids displaces only their own.
		replaced = max(slices.IndexFunc(all.offenders, func(old offender) bool { return old.User == o.User }), 0)
	default:
		t.offenders++
	}
	if replaced >= 0 {
		all.offenders = slices.Delete(all.offenders, replaced, replaced+1)
	}
	all.offenders = append(all.offenders, offender{latest, now})
}

func (used *topic) describeOffences(now ClockReading) Offences {
	if used.offences == nil {
		return Offences{}
	}
	described := Offences{OffenceCounts: used.offences.counts, Unchecked: used.offences.unchecked}
	for _, o := range slices.Backward(used.offences.offenders) {
		o.Last = Last{now.MonotonicMs - o.last.MonotonicMs, o.last.WallMs}
		described.Offenders = append(described.Offenders, o.Offender)
	}
	return described
}

// DescribeOffences returns the offences of each existing topic that has any, by its name.
func (t *Table) DescribeOffences(exists func(uuid.UUID) bool, now ClockReading) map[string]Offences {
	all := map[string]Offences{}
	for id, used := range t.topics {
		if used.offences != nil && exists(id) {
			all[used.name] = used.describeOffences(now)
		}
	}
	return all
}

// ListOffenders returns the most recent offenders, for Report.Offenders.
func (t *Table) ListOffenders(now ClockReading) []Offender {
	var all []Offender
	for _, used := range t.topics {
		all = append(all, used.describeOffences(now).Offenders...)
	}
	slices.SortFunc(all, compareOffenders)
	return all[:min(len(all), maxReportOffenders)]
}
