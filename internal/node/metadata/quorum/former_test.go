package quorum

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/policy"
)

func TestRemovedSettingIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, newDisk(t), 1<<30)
		defer n.stop(t)
		n.register(t, 1)
		n.createTopic(t, "t", 1)
		set := []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("-1")}}
		for _, configs := range [][]kmsg.AlterConfigsRequestResourceConfig{set, nil} {
			resources := []kmsg.AlterConfigsRequestResource{
				{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", Configs: configs},
			}
			do[*kmsg.AlterConfigsResponse](t, n, &kmsg.AlterConfigsRequest{Resources: resources})
		}
		synctest.Wait()
		held := slices.Collect(policy.AllFormer(n.Images().Image()))
		if len(held) != 1 || held[0].Value != "-1" {
			t.Errorf("got %+v", held)
		}
	})
}
