package otlp

import (
	"maps"
	"testing"

	"weir/internal/common/config"
)

func TestTrustStoreIsReadAsPEM(t *testing.T) {
	s, _, err := config.Load("f", []byte("weir.telemetry.otlp.endpoint=https://h\nweir.telemetry.otlp.ssl.truststore.location=/ca"), nil)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"ssl.truststore.location": "/ca", "ssl.truststore.type": "PEM"}
	if got := sslKeys(s); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
