package container

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/config"
)

func TestPodKeepsItsSecurity(t *testing.T) {
	const listener = "KAFKA_ADVERTISED_LISTENERS=A://localhost:9092 KAFKA_INTER_BROKER_LISTENER_NAME=A " +
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,A:"
	for _, c := range []struct{ before, now, want string }{
		{"SASL_SSL SSL", "PLAINTEXT", "turn off auth"},
		{"SASL_SSL SSL", "SSL", "turn off auth"},
		{"SASL_PLAINTEXT", "PLAINTEXT", "turn off auth"},
		{"SSL SSL", "PLAINTEXT", "turn off tls"},
		{"SASL_SSL SSL", "SASL_SSL", "<nil>"},
		{"SASL_SSL SSL", "SSL KAFKA_SSL_CLIENT_AUTH=required", "<nil>"},
		{"SSL SSL", "SSL", "<nil>"},
		{"PLAINTEXT SASL_SSL", "PLAINTEXT", "<nil>"},
		{"", "PLAINTEXT", "<nil>"},
	} {
		report := config.Host{}.Check(config.Input{Environ: strings.Fields(listener + c.now)})
		if err := report.Err(); err != nil {
			t.Fatal(err)
		}
		err := CheckStillSecured(strings.Fields(c.before), report.Static, report.Node)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
