package convert

import (
	"maps"
	"testing"
)

func TestExportNamesTheInterBrokerListenerWithoutItsSecrets(t *testing.T) {
	want := map[string]string{
		"inter.broker.listener.name": "IN", "security.inter.broker.protocol": "SASL_SSL",
		"listener.security.protocol.map": "IN:SASL_SSL", "sasl.mechanism.inter.broker.protocol": "PLAIN",
	}
	file := maps.Clone(want)
	file["listener.name.in.plain.sasl.jaas.config"] = "secret"
	if got := controllerSettings(file); !maps.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}
