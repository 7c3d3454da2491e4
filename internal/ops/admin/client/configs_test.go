package client

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyAnInheritedDefaultOfTwoIsBuiltIn(t *testing.T) {
	for _, x := range []struct {
		source       kmsg.ConfigSource
		defaultValue string
		want         bool
	}{
		{kmsg.ConfigSourceDynamicDefaultBrokerConfig, "2", true},
		{kmsg.ConfigSourceDynamicDefaultBrokerConfig, "1", false},
		{kmsg.ConfigSourceDynamicTopicConfig, "2", false},
	} {
		entry := kmsg.DescribeConfigsResponseResourceConfig{Name: keyMinISR, Value: new("2"), Source: x.source}
		entry.ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
			{Name: keyMinISR, Value: entry.Value, Source: x.source},
			{Name: keyMinISR, Value: &x.defaultValue, Source: kmsg.ConfigSourceDefaultConfig},
		}
		r := kmsg.DescribeConfigsResponseResource{Configs: []kmsg.DescribeConfigsResponseResourceConfig{entry}}
		if got := InheritsBuiltInMinISR(r); got != x.want {
			t.Errorf("%+v: got %v", x, got)
		}
	}
}
