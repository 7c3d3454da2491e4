package broker

import (
	"encoding/json"
	"testing"

	"weir/internal/addon/tier"
	"weir/internal/node/metadata/image"
)

func TestUsageReportShowsOnlyItsTopic(t *testing.T) {
	r := usageReport(func() []tier.Usage {
		return []tier.Usage{{Topic: "secret", Partition: 7}, {Topic: "t", Partition: 1, WaitMs: 5}}
	})
	const none = `{"segments":0,"bytes":0}`
	want := `[{"partition":1,"stored":` + none + `,"pending":` + none + `,"expired":` + none + `,"onlyBytes":0,"waitMs":5}]`
	if got, err := json.Marshal(r.Topics(nil)(&image.Topic{Name: "t"})); err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
