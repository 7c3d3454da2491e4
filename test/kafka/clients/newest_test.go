package clients

import (
	"os"
	"regexp"
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
)

// TestNewestReleases is part of the release check, because brokers prompt the releases that users will install.
func TestNewestReleases(t *testing.T) {
	if !*download {
		t.Skip("make newest-clients runs it")
	}
	for _, l := range libraries {
		newest := regexp.MustCompile(`\d+\.\d+\.\d+`).FindString(askForNewest(t, l))
		for _, tested := range []string{findRelease(t, l), clientlib.FindRelease(t, l)} {
			if tested != newest {
				t.Errorf("%s: the tests use %s, but the newest release is %q", l, tested, newest)
			}
		}
	}
}

// askForNewest returns a text whose first version is the library's newest release.
func askForNewest(t *testing.T, l gauge.Library) string {
	if l == gauge.Java {
		dir := t.TempDir()
		clientlib.RunWithRetries(t, dir, "mvn", "-q", "-B", "-U", "dependency:copy",
			"-Dartifact=org.apache.kafka:kafka-clients:RELEASE", "-DoutputDirectory=.")
		jars, err := os.ReadDir(dir)
		failOn(t, err)
		return jars[0].Name()
	}
	command := map[gauge.Library][]string{
		gauge.Librdkafka:  {"python3", "-m", "pip", "index", "versions", "confluent-kafka"},
		gauge.KafkaPython: {"python3", "-m", "pip", "index", "versions", "kafka-python"},
		gauge.KafkaJS:     {"npm", "view", "kafkajs", "version"},
		gauge.FranzGo:     {"go", "list", "-m", "github.com/twmb/franz-go@latest"},
		gauge.Sarama:      {"go", "list", "-m", "github.com/IBM/sarama@latest"},
		gauge.KafkaGo:     {"go", "list", "-m", "github.com/segmentio/kafka-go@latest"},
	}[l]
	return string(client(t, nil, command[0], command[1:]...))
}
