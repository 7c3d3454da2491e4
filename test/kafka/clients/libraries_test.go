package clients

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
)

var (
	libraries = []gauge.Library{gauge.Java, gauge.Librdkafka, gauge.FranzGo, gauge.Sarama, gauge.KafkaGo, gauge.KafkaJS, gauge.KafkaPython}

	javaRelease       = flag.String("java", javaNow, "the release of kafka-clients in the tests of pauses")
	librdkafkaRelease = flag.String("librdkafka", clientlib.LibrdkafkaVersion, "the same for confluent-kafka")
)

func findRelease(t *testing.T, l gauge.Library) string {
	modules := "testdata/gaps/go.mod"
	switch l {
	case gauge.Java:
		return *javaRelease
	case gauge.Librdkafka:
		return *librdkafkaRelease
	case gauge.KafkaJS:
		return "2.2.4"
	case gauge.KafkaPython:
		return "3.0.12"
	case gauge.FranzGo:
		modules = "../../../go.mod"
	}
	text, err := os.ReadFile(modules)
	failOn(t, err)
	return string(regexp.MustCompile(`(?i)/` + string(l) + ` v(\S+)`).FindSubmatch(text)[1])
}

// gaugeProgram returns the gauge's program. franz-go has none, because it runs in the test's process.
func gaugeProgram(t *testing.T, l gauge.Library) *exec.Cmd {
	switch l {
	case gauge.Java:
		return clientlib.JavaProgram(t, javaLibrary(t, "kafka-clients", findRelease(t, l)), "Gaps", []string{"testdata/java/Gaps.java"})
	case gauge.Librdkafka:
		return exec.Command(python(t, "confluent-kafka=="+findRelease(t, l)), "testdata/gaps.py")
	case gauge.KafkaPython:
		return exec.Command(python(t, "kafka-python=="+findRelease(t, l)), "testdata/gaps.py")
	case gauge.KafkaJS:
		return node(t, "gaps.js", "kafkajs", findRelease(t, l))
	case gauge.Sarama, gauge.KafkaGo:
		return goClient(t, "gaps")
	}
	return nil
}

func startGauge(t *testing.T, spec gauge.Spec) *gauge.Gauge {
	t.Helper()
	return gauge.Start(t, spec, gaugeProgram(t, spec.Library))
}

func failOn(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
