package hold

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
)

func TestKeysAloneCarryAHold(t *testing.T) {
	id := uuid.UUID{1}
	want := Hold{
		Retention:  &Retention{Age: Limit{Value: 5}, Size: Limit{Value: -1, IsInherited: true}},
		Tombstones: true,
		Starts:     []Start{{Group: "a. b", Partition: 2, Offset: 7}},
	}
	const stored = "retention.5.i-1 tombstones share.2.7.YS4gYg"
	if want.Encode() != stored || !reflect.DeepEqual(Decode(stored), want) {
		t.Errorf("encoded as %q, and decoded as %+v", want.Encode(), Decode(stored))
	}
	resp := &kmsg.DescribeConfigsResponse{Resources: make([]kmsg.DescribeConfigsResponseResource, 1)}
	for _, key := range append(want.Keys(id), "log.retention.ms", Prefix+"x.tombstones") {
		row := kmsg.DescribeConfigsResponseResourceConfig{Name: key, IsSensitive: true}
		resp.Resources[0].Configs = append(resp.Resources[0].Configs, row)
	}
	got, err := ParseResponse(resp)
	if err != nil || !reflect.DeepEqual(got, Set{id: want}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestDamagedTasksAreNotGuessed(t *testing.T) {
	if h := Decode("retention.5 retention.i.1 share.-1.0.YQ share.0.0.! later"); h.Encode() != "" {
		t.Errorf("got %+v", h)
	}
	id := uuid.UUID{1}
	for _, limits := range []string{"", "retention.ms=5", "retention.ms=inherited: retention.bytes=1"} {
		if (Set{}).AddLegacy(id, Start{Group: LegacyGroup}, limits+" topic.id="+id.String()) {
			t.Errorf("%q is accepted", limits)
		}
	}
}
