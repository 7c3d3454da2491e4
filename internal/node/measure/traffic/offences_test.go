package traffic

import (
	"fmt"
	"testing"

	"weir/internal/common/protocol/uuid"
)

func offenceOf(topic byte, user, id string) Offence {
	return Offence{
		TopicID: uuid.UUID{topic}, Topic: fmt.Sprint("t", topic), User: user, ClientID: id, Offset: 7, Records: 2,
	}
}

func TestInventedIDsHideNoOtherOffender(t *testing.T) {
	var now ClockReading
	table := NewTable(now)
	table.AddOffence(offenceOf(1, "alice", "app"), now)
	for i := range 100 {
		table.AddOffence(offenceOf(1, "bob", fmt.Sprint(i)), now)
	}
	refused := offenceOf(1, "alice", "app")
	refused.IsRefused = true
	table.AddOffence(refused, now)
	got := table.DescribeTopic(uuid.UUID{1}, now).Offences
	alice := got.Offenders[0]
	if got.OffenceCounts != (OffenceCounts{2, 202}) || len(got.Offenders) != maxTopicOffenders ||
		alice.User != "alice" || alice.OffenceCounts != (OffenceCounts{2, 2}) || alice.Offset != -1 {
		t.Errorf("got %+v", got)
	}
}

func TestOffendersAreBounded(t *testing.T) {
	var now ClockReading
	table := NewTable(now)
	const topics = 250
	for i := range topics * maxTopicOffenders {
		table.AddOffence(offenceOf(byte(i/maxTopicOffenders), fmt.Sprint(i), ""), now)
	}
	last := table.DescribeTopic(uuid.UUID{topics - 1}, now).Offences
	if table.offenders > maxOffenders+topics || len(last.Offenders) != 1 {
		t.Errorf("%d offenders, and for the last topic %+v", table.offenders, last)
	}
	if listed := table.ListOffenders(now); len(listed) != maxReportOffenders {
		t.Errorf("%d are listed", len(listed))
	}
	table.SetTopics(func(func(uuid.UUID, string) bool) {}, func(uuid.UUID) bool { return false }, now)
	if table.offenders != 0 {
		t.Errorf("%d offenders are left", table.offenders)
	}
}

func TestOffendersAreHiddenFromStrangers(t *testing.T) {
	var now ClockReading
	table := NewTable(now)
	table.AddOffence(offenceOf(1, "alice", "app"), now)
	table.AddOffence(offenceOf(2, "bob", "app"), now)
	report := Report{Offenders: table.ListOffenders(now)}
	report.HideTopics(func(topic string) bool { return topic == "t2" })
	if len(report.Offenders) != 1 || report.Offenders[0].User != "bob" {
		t.Errorf("got %+v", report.Offenders)
	}
	use := table.DescribeTopic(uuid.UUID{1}, now)
	use.HideUsers()
	if o := use.Offences.Offenders[0]; o.User != "" || o.ID != "" || o.Offset != 7 {
		t.Errorf("got %+v", o)
	}
}

func TestBrokersOffencesAddUp(t *testing.T) {
	at := func(ageMs int64, partition int32) Offences {
		o := Offender{OffenceCounts: OffenceCounts{Stored: 1}, Partition: partition, Last: Last{AgeMs: ageMs}}
		return Offences{OffenceCounts: o.OffenceCounts, Offenders: []Offender{o}}
	}
	sum := at(9, 0)
	sum.Add(at(3, 1))
	if sum.Stored != 2 || len(sum.Offenders) != 1 || sum.Offenders[0].Stored != 2 || sum.Offenders[0].Partition != 1 {
		t.Errorf("got %+v", sum)
	}
}
