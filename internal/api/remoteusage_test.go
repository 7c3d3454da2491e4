package api

import (
	"slices"
	"testing"

	"weir/internal/config"
	"weir/internal/tier"
)

type fixedTiers []tier.Usage

func (fixedTiers) RemoteStore() string         { return "s3://bucket" }
func (f fixedTiers) RemoteUsage() []tier.Usage { return f }

func TestRemoteReportsAreOnlyReturnedByName(t *testing.T) {
	h := &DescribeConfigs{Tiers: fixedTiers{{Topic: "secret", Partition: 7}, {Topic: "t", Partition: 1, WaitMs: 5}}}
	values := func(names ...string) (values []string) {
		entries, err := withRemoteUsage(nil, names, func() []tier.Usage { return h.remoteUsageByTopic()["t"] })
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range h.withRemoteStore(entries, names) {
			values = append(values, *e.Value)
		}
		return values
	}
	if got := append(values(), values(config.TieredKey)...); got != nil {
		t.Errorf("without their names: %q", got)
	}
	const none = `{"segments":0,"bytes":0}`
	want := []string{`[{"partition":1,"stored":` + none + `,"pending":` + none + `,"expired":` + none + `,"onlyBytes":0,"waitMs":5}]`, "s3://bucket"}
	if got := values(tier.UsageKey, tier.StoreKey); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
