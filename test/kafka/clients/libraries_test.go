package clients

import (
	"flag"
	"os/exec"
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
)

var (
	libraries = clientlib.Libraries

	javaRelease       = flag.String("java", javaNow, "the release of kafka-clients in the tests of pauses")
	librdkafkaRelease = flag.String("librdkafka", clientlib.LibrdkafkaVersion, "the same for confluent-kafka")
)

func findRelease(t *testing.T, l gauge.Library) string {
	switch l {
	case gauge.Java:
		return *javaRelease
	case gauge.Librdkafka:
		return *librdkafkaRelease
	case gauge.FranzGo:
		return clientlib.FindModuleRelease(t, "../../../go.mod", l)
	}
	return clientlib.FindRelease(t, l)
}

// gaugeProgram returns the gauge's program. franz-go has none, because it runs in the test's process.
func gaugeProgram(t *testing.T, l gauge.Library) *exec.Cmd {
	if l == gauge.FranzGo {
		return nil
	}
	return installer().Driver(t, l, findRelease(t, l))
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
