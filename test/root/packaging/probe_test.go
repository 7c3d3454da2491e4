package packaging

import (
	"fmt"
	"testing"
)

func TestImageCommandsRefuseWhatTheyLack(t *testing.T) {
	needsSandbox(t)
	h := newContainers(t, "kafka")[0].with()
	for script, want := range map[string]string{
		"nc -l 9092":                           "only: nc",
		"cub sr-ready registry 8081":           "only: cub",
		"cub kafka-ready -b localhost:1 1 0.1": "not ready in time",
		"cub zk-ready localhost:1 0.1":         "not ready in time",
		"echo 'kafka-storage format -t a --add-scram b -c /etc/kafka/kafka.properties' >> " +
			"/etc/confluent/docker/ensure; " +
			"/etc/confluent/docker/run": "--add-scram needs a properties file",
	} {
		_, err := h.try("sh", "-c", script)
		wantText(t, fmt.Sprint(err), want)
	}
}
