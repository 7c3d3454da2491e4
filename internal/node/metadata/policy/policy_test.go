package policy

import (
	"fmt"
	"slices"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

func buildImage(t *testing.T, recs ...records.Versioned) *image.Image {
	d := image.NewDelta(image.New())
	for _, r := range recs {
		if err := d.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return d.Image()
}

func TestOnlyVotersCountAsControllers(t *testing.T) {
	const current, older, unregistered = 1, 2, 3
	features := []records.RegisterControllerRecordFeature{{Name: Feature().Name, MaxSupportedVersion: 1}}
	img := buildImage(t,
		records.Versioned{Record: &records.RegisterControllerRecord{ControllerID: current, Features: features}},
		records.Versioned{Record: &records.RegisterControllerRecord{ControllerID: older}})
	for _, x := range []struct{ voters, want []int32 }{
		{[]int32{current}, nil},
		{[]int32{current, older, unregistered}, []int32{older, unregistered}},
		{nil, []int32{older}},
	} {
		if got := ListNonEnforcing(img, x.voters); !slices.Equal(got, x.want) {
			t.Errorf("voters %v: got %v, want %v", x.voters, got, x.want)
		}
	}
}

type countingDefaults struct {
	Defaults
	calls int
}

func (d *countingDefaults) StoredTopic(overrides map[string]string) (*config.Topic, []config.Warning) {
	d.calls++
	return d.Defaults.StoredTopic(overrides)
}

func TestEqualOverridesAreResolvedOnce(t *testing.T) {
	const file = "node.id=1\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER"
	static, _, err := config.Load("test", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	prefix := Protection{Name: "t", IsPrefix: true}
	recs := []records.Versioned{image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, prefix.Key(), new(On))}
	for i := range 100 {
		topic := &records.TopicRecord{Name: fmt.Sprint("t", i), TopicID: uuid.UUID{1, byte(i)}}
		resource := image.Resource{Type: image.ResourceTopic, Name: topic.Name}
		recs = append(recs, records.Versioned{Record: topic}, image.ConfigRecord(resource, "retention.ms", new("5")))
	}
	before := &countingDefaults{Defaults: config.NewEffective(static, nil, nil)}
	after := config.NewEffective(static, map[string]string{"log.retention.ms": "1"}, nil)
	if err := checkAllTopics(buildImage(t, recs...), before, after); err != nil || before.calls > 2 {
		t.Errorf("got %v after %d calls", err, before.calls)
	}
	recs = append(recs, records.Versioned{Record: &records.TopicRecord{Name: "tz", TopicID: uuid.UUID{2}}})
	if checkAllTopics(buildImage(t, recs...), before, after) == nil {
		t.Error("the topic without an override was not checked")
	}
}

func TestVoterThatHasNeverRunIsNotOlderSoftware(t *testing.T) {
	img := buildImage(t, records.Versioned{Record: &records.FeatureLevelRecord{
		Name: "metadata.version", FeatureLevel: image.MetadataControllers,
	}})
	if got := ListNonEnforcing(img, []int32{3}); len(got) > 0 {
		t.Errorf("the nodes %v are said to ignore protections", got)
	}
}
