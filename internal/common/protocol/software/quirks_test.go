package software

import "testing"

func TestKnownSoftware(t *testing.T) {
	const weir = ReportsOwnErrors | NeedsEmptyBatches
	const librdkafka = TracksEpochs | KeepsFencedEpoch
	for _, c := range []struct {
		name, version string
		library       Library
		quirks        Quirks
	}{
		{"weir", "4.3.1", Weir, weir | IsNode},
		{"weir", "1", Weir, weir},
		{"apache-kafka-java", "2.8.2", Java, TracksEpochs},
		{"apache-kafka-java", "4.3.1", Java, TracksEpochs | RefreshesOnFetchError},
		{"librdkafka", "2.4.0", Librdkafka, librdkafka},
		{"confluent-kafka-go", "2.5.0", Librdkafka, librdkafka | FollowsMovedAddress},
		{"confluent-kafka-python", "2.8.2", Librdkafka, librdkafka},
		{"some-binding", "1.0-rdkafka-2.8.0", Librdkafka, librdkafka | FollowsMovedAddress},
		{"kgo", "1.20.0", FranzGo, TracksEpochs | NeedsNotLeaderCode | ValidatesWithOldEpoch | AsksAnyBroker},
		{"sarama", "1.61.1", Sarama, RefreshesRarely | HasFewRetries},
		{"kafka-python", "2.2.0", KafkaPython, 0},
		{"kafka-python", "3.0.13", KafkaPython, RefreshesOnFetchError},
		{"unheard-of", "4.3.1", Other, 0},
		{"", "", Other, Unnamed},
	} {
		if got := Identify(c.name, c.version); got != c.library {
			t.Errorf("%s %s: library %s, want %s", c.name, c.version, got, c.library)
		}
		if got := QuirksOf(c.name, c.version); got != c.quirks {
			t.Errorf("%s %s: quirks %b, want %b", c.name, c.version, got, c.quirks)
		}
	}
}
