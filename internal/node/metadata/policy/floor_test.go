package policy

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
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

func TestFloorReplacesOnlyShorterDefaults(t *testing.T) {
	const week = ";604800000;-1;86400000;0;9223372036854775807"
	for _, x := range []struct{ floor, file, override, want string }{
		{"delete;-1;-1;0;0;1", "", "", "retention.ms:-1"},
		{"delete;9;-1;0;0;1", "log.retention.ms=7", "", "retention.ms:9"},
		{"delete" + week, "log.retention.bytes=1", "", "retention.bytes:-1"},
		{"compact" + week, "log.cleanup.policy=delete,compact", "", "cleanup.policy:compact"},
		{"compact" + week, "", "", "cleanup.policy:"},
		{"delete" + week, "log.cleanup.policy=compact", "", "cleanup.policy:"},
		{"delete" + week, "log.cleaner.delete.retention.ms=1", "cleanup.policy=compact",
			"delete.retention.ms:86400000"},
		{"delete;1;1;1;5;9", "", "cleanup.policy=compact", "min.compaction.lag.ms:5"},

		{"delete;3600000;-1;0;0;1", "log.retention.minutes=60", "", ""},
		{"delete" + week, "log.retention.hours=-1", "", ""},
		{"delete;-1;-1;0;0;1", "", "retention.ms=5", ""},
		{"delete;-1;-1;0;0;1", "", "cleanup.policy=compact", ""},
		{"delete;-1;-1;0;0;1", "", "retention.bytes=invalid", ""},
	} {
		recs := append(protectedTopic(), clusterRecord(FloorKey(uuid.UUID{1}), x.floor))
		if key, value, ok := strings.Cut(x.override, "="); ok {
			recs = append(recs, image.ConfigRecord(image.Resource{Type: image.ResourceTopic, Name: "t"}, key, &value))
		}
		img := buildImage(t, recs...)
		_, replaced := Inherit(img, loadDefaults(t, x.file)).ApplyFloor(img, "t")
		if fmt.Sprint(replaced) != "map["+x.want+"]" {
			t.Errorf("%+v: replaced %v", x, replaced)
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
