package policy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

func clusterRecord(key, value string) records.Versioned {
	return image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, &value)
}

// protectedTopic returns the records of topic "t", which broker 1 leads and a prefix protects.
func protectedTopic() []records.Versioned {
	id, replicas := uuid.UUID{1}, []int32{1, 2}
	return []records.Versioned{
		{Record: &records.TopicRecord{Name: "t", TopicID: id}},
		{Record: &records.PartitionRecord{TopicID: id, Replicas: replicas, ISR: replicas, Leader: 1}},
		clusterRecord(Protection{Name: "t", IsPrefix: true}.Key(), On),
	}
}

func loadDefaults(t *testing.T, lines string) Defaults {
	file := "node.id=1 process.roles=controller controller.listener.names=CONTROLLER " + lines
	static, _, err := config.Load("test", []byte(strings.ReplaceAll(file, " ", "\n")), nil)
	if err != nil {
		t.Fatal(err)
	}
	return config.NewEffective(static, nil, nil)
}

// settleFloors adds what brokers 1 and 2 store, until they have nothing left to do.
func settleFloors(t *testing.T, recs []records.Versioned, first, second Defaults) []records.Versioned {
	for range 4 {
		img, count := buildImage(t, recs...), len(recs)
		for i, defaults := range []Defaults{first, second} {
			for key, value := range PlanFloors(img, int32(i+1), defaults, slices.Collect(img.Topics())) {
				recs = append(recs, clusterRecord(key, value))
			}
		}
		if len(recs) == count {
			return recs
		}
	}
	t.Fatal("the brokers keep storing floors")
	return nil
}

func TestFloorOfBrokersThatDiffer(t *testing.T) {
	limited, endless := loadDefaults(t, "log.retention.bytes=5"), loadDefaults(t, "")
	expect := func(when string, recs []records.Versioned, want string) {
		img := buildImage(t, recs...)
		topic, _ := img.Topic("t")
		if got := DescribeFloor(img, topic); got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}
	expect("at first", protectedTopic(), NoFloor)
	recs := settleFloors(t, protectedTopic(), limited, endless)
	expect("a follower lacks the limit", recs, "")
	recs = settleFloors(t, recs, endless, limited)
	expect("a later leader lacks it", recs, "")

	second := &records.PartitionRecord{TopicID: uuid.UUID{1}, PartitionID: 1, Replicas: []int32{2}, Leader: 2}
	second.ISR = second.Replicas
	recs = settleFloors(t, append(protectedTopic(), records.Versioned{Record: second}), limited, endless)
	expect("a first leader lacks it", recs, "retention.bytes=-1, but 5 on broker 1")
}

// Broker 2 leads a partition too, but has not published the change of a stored default.
func TestFloorIgnoresOutdatedDefaults(t *testing.T) {
	file := loadDefaults(t, "")
	old, _ := file.StoredTopic(nil)
	second := &records.PartitionRecord{TopicID: uuid.UUID{1}, PartitionID: 1, Replicas: []int32{2}, Leader: 2}
	second.ISR = second.Replicas
	for _, line := range []string{
		"log.retention.ms=-1", "log.retention.ms=5", "log.retention.bytes=5", "log.cleanup.policy=delete,compact",
		"log.cleaner.delete.retention.ms=5", "log.cleaner.min.compaction.lag.ms=5",
		"log.cleaner.max.compaction.lag.ms=5",
	} {
		key, value, _ := strings.Cut(line, "=")
		changed := loadDefaults(t, line)
		settings, _ := changed.StoredTopic(nil)
		want := floorOf(settings).encode()
		recs := append(protectedTopic(), records.Versioned{Record: second}, clusterRecord(key, value),
			clusterRecord(DefaultsKey(1), want), clusterRecord(DefaultsKey(2), floorOf(old).encode()))
		img := buildImage(t, recs...)
		topic, _ := img.Topic("t")
		if got := PlanFloors(img, 1, changed, []*image.Topic{topic})[FloorKey(topic.ID)]; got != want {
			t.Errorf("%s: got the floor %q, want %q", line, got, want)
		}
		recs = append(recs, clusterRecord(FloorKey(topic.ID), want))
		if got := DescribeFloor(buildImage(t, recs...), topic); got != "" {
			t.Errorf("%s: %s", line, got)
		}
		own := image.ConfigRecord(image.Resource{Type: image.ResourceBroker, Name: "2"}, "log.retention.ms", new("1"))
		if got := DescribeFloor(buildImage(t, append(recs, own)...), topic); !strings.Contains(got, "1 on broker 2") {
			t.Errorf("%s: the broker's own setting must win; got %q", line, got)
		}
	}
}

func TestFloorReplacesOnlyShorterDefaults(t *testing.T) {
	const compact = "log.cleanup.policy=compact "
	// files has those of both brokers over time, and want is what the last one replaces.
	for _, x := range []struct{ files, override, want string }{
		{"log.retention.hours=-1 | ", "", "retention.ms:-1"},
		{"log.retention.ms=5 | log.retention.ms=9 | log.retention.ms=7", "", "retention.ms:9"},
		{" | log.retention.bytes=1", "", "retention.bytes:-1"},
		{compact + "| log.cleanup.policy=delete,compact", "", "cleanup.policy:compact"},
		{compact + "| ", "", "cleanup.policy:"},
		{" | " + compact, "", "cleanup.policy:"},
		{" | log.cleaner.delete.retention.ms=1", "cleanup.policy=compact", "delete.retention.ms:86400000"},
		{"log.cleaner.min.compaction.lag.ms=5 | ", "cleanup.policy=compact", "min.compaction.lag.ms:5"},

		{"log.retention.hours=1 | log.retention.minutes=60", "", ""},
		{" | log.retention.hours=-1", "", ""},
		{"log.retention.hours=-1 | ", "retention.ms=5", ""},
		{"log.retention.hours=-1 | ", "cleanup.policy=compact", ""},
		{compact + "| | " + compact, "", ""},
	} {
		recs := protectedTopic()
		if key, value, ok := strings.Cut(x.override, "="); ok {
			recs = append(recs, image.ConfigRecord(image.Resource{Type: image.ResourceTopic, Name: "t"}, key, &value))
		}
		var defaults Defaults
		for file := range strings.SplitSeq(x.files, "|") {
			defaults = loadDefaults(t, file)
			recs = settleFloors(t, recs, defaults, defaults)
		}
		all, replaced := ApplyFloor(buildImage(t, recs...), defaults, "t")
		_, skipped := defaults.StoredTopic(all)
		if fmt.Sprint(replaced) != "map["+x.want+"]" || len(skipped) > 0 {
			t.Errorf("%+v: replaced %v, skipped %v", x, replaced, skipped)
		}
	}
}

func TestFloorInASnapshotAffectsItsTopic(t *testing.T) {
	d := image.NewSnapshotDelta(buildImage(t, protectedTopic()...))
	for _, r := range append(protectedTopic(), clusterRecord(FloorKey(uuid.UUID{1}), "delete;1;1;1;1;1")) {
		if err := d.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	d.FinishSnapshot()
	if got := ListAffected(d.Image(), d); len(got) != 1 {
		t.Errorf("got %v", got)
	}
}

func TestSubjectsOfAProtectedTopic(t *testing.T) {
	img := buildImage(t, protectedTopic()...)
	for subject, refused := range map[string]bool{
		"t": true, "t-key": true, "t-value": true, "t-com.shop.Order": true, "t-order-created": true,
		"t-eu-value": false, "t2-value": false, "u-value": false, "-value": false,
		"t-test-com.shop.Order": false, "t-eu-order-created": false,
	} {
		_, err := CheckSubject(img, subject, []string{`"int"`, `{"title":"order-created"}`})
		if (err != nil) != refused {
			t.Errorf("%s: %v", subject, err)
		}
	}
}
