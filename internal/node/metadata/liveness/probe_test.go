package liveness

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/detector"
)

func TestConsent(t *testing.T) {
	type row = kmsg.DescribeConfigsResponseResourceConfig
	key := func(value *string) row {
		return row{Name: config.KeyFastDetection, Value: value, Source: kmsg.ConfigSourceStaticBrokerConfig}
	}
	session := func(from kmsg.ConfigSource) row { return row{Name: "broker.session.timeout.ms", Source: from} }
	for name, c := range map[string]struct {
		rows []row
		want detector.Outcome
	}{
		"enabled":                     {[]row{key(new("true")), session(kmsg.ConfigSourceDefaultConfig)}, detector.OptedIn},
		"disabled":                    {[]row{key(new("false"))}, detector.OptedOut},
		"timeout in the file":         {[]row{key(new("true")), session(kmsg.ConfigSourceStaticBrokerConfig)}, detector.OptedOut},
		"Apache Kafka":                {[]row{session(kmsg.ConfigSourceDefaultConfig)}, detector.OptedOut},
		"Apache Kafka on Weir's file": {[]row{key(nil)}, detector.OptedOut},
	} {
		res := &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{Configs: c.rows}}}
		if got := consentIn(res); got != c.want {
			t.Errorf("%s: outcome %d, want %d", name, got, c.want)
		}
	}
}
