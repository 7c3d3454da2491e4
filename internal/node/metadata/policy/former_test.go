package policy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// twoTopics returns the records of "t", which is on brokers 1 and 2, and of "u".
func twoTopics() []records.Versioned {
	second := records.Versioned{Record: &records.TopicRecord{Name: "u", TopicID: uuid.UUID{2}}}
	return append(protectedTopic()[:2], second)
}

// formerRecords takes items such as "t:retention.ms=5" or "broker.2:log.retention.ms=5". Their times are long past.
func formerRecords(items string) (recs []records.Versioned) {
	for i, item := range strings.Fields(items) {
		owner, setting, _ := strings.Cut(item, ":")
		if owner == "t" {
			owner = topicOwner + uuid.UUID{1}.String()
		}
		key, value, _ := strings.Cut(setting, "=")
		recs = append(recs, clusterRecord(Former{Owner: owner, Setting: key, UntilMs: int64(100 - i)}.Key(), value))
	}
	return recs
}

func TestOnlyWellFormedKeysStoreFormerSettings(t *testing.T) {
	recs := []records.Versioned{clusterRecord(image.ProtectionPrefix+"other:log.retention.ms:5", "-1")}
	for _, fields := range []string{
		"cluster:log.retention.ms", "cluster:log.retention.ms:05", "cluster:log.retention.ms:4:more",
		"cluster:log.retention.ms:5", "cluster:log.retention.ms:soon",
	} {
		recs = append(recs, clusterRecord(meaning.FormerSettingPrefix+fields, "-1"))
	}
	want := []Former{{Owner: "cluster", Setting: "log.retention.ms", Value: "-1", UntilMs: 5}}
	if got := slices.Collect(AllFormer(buildImage(t, recs...))); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestHeldValuesAreThoseThatKeepMost(t *testing.T) {
	defaults := loadDefaults(t, "log.retention.ms=10")
	third := image.Resource{Type: image.ResourceBroker, Name: "3"}
	setByThird := image.ConfigRecord(third, "log.retention.bytes", new("1"))
	for _, x := range []struct{ resource, former, want string }{
		{"t", "", ""},
		{"t", "t:retention.ms=11", "retention.ms=11"},
		{"t", "t:retention.ms=10", ""},
		{"t", "t:retention.ms=-5", "retention.ms=-1"},
		{"t", "t:retention.ms=", ""},
		{"t", "t:cleanup.policy=unknown", ""},
		{"t", "t:cleanup.policy=compact t:retention.ms=5", "cleanup.policy="},
		{"u", "t:retention.ms=11", ""},
		{"gone", "cluster:log.retention.ms=11", ""},
		{"t", "broker.1:log.retention.ms=12 broker.2:log.retention.ms=11", "retention.ms=12"},
		{"t", "broker.1:log.retention.ms=11 broker.2:log.retention.ms=12", "retention.ms=12"},
		{"t", "broker.3:log.retention.ms=12", "retention.ms=12"},
		{"@", "cluster:log.retention.ms=5 broker.1:log.retention.ms=6 t:retention.ms=7", "log.retention.ms=6"},
		{"@1", "cluster:log.retention.ms=5 broker.1:log.retention.ms=6", "log.retention.ms=6"},
		{"@1", "cluster:log.retention.ms=-1 broker.1:log.retention.ms=6", "log.retention.ms=-1"},
		{"@1", "cluster:log.cleanup.policy=compact", "log.cleanup.policy=compact"},
		{"@1", "cluster:log.cleanup.policy=compact broker.1:log.cleanup.policy=delete", "log.cleanup.policy="},
		{"@3", "cluster:log.retention.bytes=5", "log.retention.bytes=5"},
	} {
		img := buildImage(t, append(append(twoTopics(), setByThird), formerRecords(x.former)...)...)
		res := image.Resource{Type: image.ResourceTopic, Name: x.resource}
		if name, isBroker := strings.CutPrefix(x.resource, "@"); isBroker {
			res = image.Resource{Type: image.ResourceBroker, Name: name}
		}
		want := map[string]string{}
		if key, value, isHeld := strings.Cut(x.want, "="); isHeld {
			want[key] = value
		}
		if got := ListHeld(img, defaults, res); !maps.Equal(got, want) {
			t.Errorf("%s with %s: got %v, want %v", x.resource, x.former, got, want)
		}
		res.Type = int8(kmsg.ConfigResourceTypeGroupConfig)
		if got := ListHeld(img, defaults, res); len(got) > 0 {
			t.Errorf("group %q has %v", res.Name, got)
		}
	}
}

func TestReprieveNamesTheSettingsOfOneOwner(t *testing.T) {
	recs := formerRecords("t:retention.ms=11 t:retention.bytes=7 t:delete.retention.ms=1 cluster:log.retention.ms=12")
	recs = append(recs, clusterRecord(Former{
		Owner: topicOwner + uuid.UUID{1}.String(), Setting: policyKey, UntilMs: 200,
	}.Key(), "compact, delete"))
	defaults := loadDefaults(t, "log.retention.ms=10 log.retention.bytes=5")
	img := buildImage(t, append(twoTopics(), recs...)...)
	_, r := Inherit(img, defaults).ApplyFloors(img, "t")
	want := []string{"cleanup.policy=compact,delete", "retention.bytes=7", "retention.ms=11"}
	if r == nil || r.Owner != "topic" || !slices.Equal(r.Settings, want) {
		t.Errorf("got %+v", r)
	}
}

func TestFormerSettingsAddToTheFloorOfAProtectedTopic(t *testing.T) {
	after := loadDefaults(t, "log.retention.ms=10 log.retention.bytes=5")
	protected := append(protectedTopic(), clusterRecord(FloorKey(uuid.UUID{1}), "delete;20;-1;0;0;1"))
	for former, want := range map[string]string{"": "20", "t:retention.ms=15": "20", "t:retention.ms=30": "30"} {
		img := buildImage(t, slices.Concat(protected, formerRecords(former))...)
		all, _ := Inherit(img, after).ApplyFloors(img, "t")
		if all["retention.ms"] != want || all["retention.bytes"] != "-1" {
			t.Errorf("with %q: got %v", former, all)
		}
	}
}

func TestFormerSettingAffectsTheTopicsThatCanInheritIt(t *testing.T) {
	former := func(item string) records.Versioned { return formerRecords(item)[0] }
	for _, x := range []struct {
		change records.Versioned
		want   []string
	}{
		{former("t:retention.ms=5"), []string{"t"}},
		{former("topic." + uuid.UUID{9}.String() + ":retention.ms=5"), nil},
		{former("broker.1:log.retention.ms=5"), []string{"t", "u"}},
		{former("cluster:log.retention.ms=5"), []string{"t", "u"}},
		{clusterRecord(Protection{Name: "u", IsPrefix: true}.Key(), On), nil},
	} {
		d := image.NewDelta(buildImage(t, twoTopics()...))
		if err := d.Replay(x.change); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, topic := range ListAffected(d.Image(), d) {
			got = append(got, topic.Name)
		}
		if slices.Sort(got); !slices.Equal(got, x.want) {
			t.Errorf("%+v affects %q, want %q", x.change.Record, got, x.want)
		}
	}
}

func TestOnlyALimitThatIsLoweredUnderAFormerPolicyIsMarked(t *testing.T) {
	defaults := func() Defaults { return loadDefaults(t, "log.retention.ms=10") }
	for _, x := range []struct {
		former, change string
		want           []string
	}{
		{"t:cleanup.policy=compact", "retention.ms=9", []string{"lowered.retention.ms=9"}},
		{"t:cleanup.policy=compact", "retention.ms=10", nil},
		{"t:retention.bytes=5", "retention.ms=9", nil},
		{"t:cleanup.policy=compact", "retention.ms=9 cleanup.policy=delete", nil},
	} {
		img := buildImage(t, append(twoTopics(), formerRecords(x.former)...)...)
		changes := map[string]*string{}
		for pair := range strings.FieldsSeq(x.change) {
			key, value, _ := strings.Cut(pair, "=")
			changes[key] = &value
		}
		stored, _ := PlanFormer(img, defaults, image.Resource{Type: image.ResourceTopic, Name: "t"}, changes)
		var got []string
		for _, f := range stored {
			got = append(got, f.Setting+"="+f.Value)
		}
		if !slices.Equal(got, x.want) {
			t.Errorf("%s under %s: got %q, want %q", x.change, x.former, got, x.want)
		}
	}
}
