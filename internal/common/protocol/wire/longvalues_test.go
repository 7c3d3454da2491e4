package wire

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func describeOneValue(version int16, name, value string) *kmsg.DescribeConfigsResponse {
	entry := kmsg.DescribeConfigsResponseResourceConfig{
		Name: name, Value: &value, ReadOnly: true, Source: 5, ConfigType: 2, Documentation: new("doc"),
		ConfigSynonyms: []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
			{Name: "s", Value: new("v"), Source: 4},
		},
	}
	secret := kmsg.DescribeConfigsResponseResourceConfig{Name: "secret", IsSensitive: true}
	return &kmsg.DescribeConfigsResponse{
		Version: version, ThrottleMillis: 7,
		Resources: []kmsg.DescribeConfigsResponseResource{
			{ResourceType: 4, ResourceName: "1", Configs: []kmsg.DescribeConfigsResponseResourceConfig{entry, secret}},
			{ErrorCode: 3, ErrorMessage: new("no"), ResourceType: 2, ResourceName: "t"},
		},
	}
}

func TestLongValuesAreEncodedAsShortOnes(t *testing.T) {
	r := describeOneValue(4, "key", "value")
	r.Version = r.MaxVersion()
	if got, want := appendLongValues(nil, r), r.AppendTo(nil); !bytes.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}

func TestLongReportArrivesWhole(t *testing.T) {
	report := strings.Repeat("x", 5*MaxString)
	frame := AppendResponse(nil, Header{Key: int16(kmsg.DescribeConfigs)}, describeOneValue(4, "key", report))
	got := kmsg.DescribeConfigsResponse{Version: 4}
	if err := got.ReadFrom(frame[9:]); err != nil {
		t.Fatal(err)
	}
	if value := *got.Resources[0].Configs[0].Value; value != report {
		t.Errorf("got %d of %d bytes", len(value), len(report))
	}
}

func TestOtherLongStringsAreNotEncoded(t *testing.T) {
	long := strings.Repeat("x", MaxString+1)
	for name, r := range map[string]kmsg.Response{
		"a value in an old version": describeOneValue(3, "key", long),
		"a name":                    describeOneValue(4, long, long),
		"another API":               &kmsg.MetadataResponse{Version: 12, ClusterID: &long},
	} {
		if frame := AppendResponse([]byte{1}, Header{Key: r.Key()}, r); frame != nil {
			t.Errorf("%s: got %d bytes", name, len(frame))
		}
	}
}
