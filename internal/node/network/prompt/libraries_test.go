package prompt

import (
	"testing"

	"weir/internal/common/protocol/software"
)

func TestPromptsApplyFromTheFirstTestedReleaseOn(t *testing.T) {
	for client, want := range map[[2]string]Kind{
		{"apache-kafka-java", "4.4.0"}:                      FetchError,
		{"apache-kafka-java", "3.9.2"}:                      FetchError,
		{"apache-kafka-java", "4.5.0"}:                      FetchError,
		{"apache-kafka-java", "10.0.0"}:                     FetchError,
		{"apache-kafka-java", "2.8.2"}:                      None,
		{"apache-kafka-java", "unknown"}:                    None,
		{"librdkafka", "2.16.1"}:                            MovedAddress,
		{"librdkafka", "v2.8.0-dirty"}:                      MovedAddress,
		{"librdkafka", "2.17.0"}:                            MovedAddress,
		{"librdkafka", "3.0.0"}:                             MovedAddress,
		{"librdkafka", "2.0.2"}:                             None,
		{"confluent-kafka-python", "2.8.2-rdkafka-2.8.0"}:   MovedAddress,
		{"confluent-kafka-python", "2.16.0-rdkafka-2.17.0"}: MovedAddress,
		{"confluent-kafka-python", "2.16.0-rdkafka-2.4.0"}:  None,
		{"sarama", "2.16.0"}:                                None,
		{"", ""}:                                            None,
	} {
		if got := KindFor(software.QuirksOf(client[0], client[1])); got != want {
			t.Errorf("%v: kind %d, want %d", client, got, want)
		}
	}
}
