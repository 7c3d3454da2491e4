package container

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/config"
)

func TestOnlyTheDefaultControllerGetsAHint(t *testing.T) {
	const withTLS = "KAFKA_ADVERTISED_LISTENERS=SSL://localhost:9092 "
	for variables, want := range map[string]bool{
		withTLS: true,
		withTLS + "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,SSL:SSL": false,
		withTLS + "KAFKA_CONTROLLER_LISTENER_NAMES=C":                                 false,
		"KAFKA_NUM_PARTITIONS=x":                                                      false,
	} {
		report := config.Host{}.Check(config.Input{Environ: strings.Fields(variables)})
		got := fmt.Sprint(AdviseOnController(report.Err(), report))
		if strings.Contains(got, "its own controller") != want {
			t.Errorf("%s: got %s", variables, got)
		}
	}
}
