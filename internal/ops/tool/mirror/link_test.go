package mirror

import (
	"strings"
	"testing"

	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin/client"
)

func TestOversizedTruststoreIsNamed(t *testing.T) {
	_, err := newSource([]string{"source:9092"}, client.Properties{"ssl.truststore.certificates": strings.Repeat("A", mirror.MaxValueBytes)})
	if err == nil || !strings.Contains(err.Error(), "the truststore takes") {
		t.Error(err)
	}
}
