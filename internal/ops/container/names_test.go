package container

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/config"
)

func TestMessagesNameTheVariableAsWritten(t *testing.T) {
	for variables, want := range map[string]string{
		"KAFKA_CFG_NUM_PARTITIONS=x":                       "KAFKA_CFG_NUM_PARTITIONS: ",
		"KAFKA_CFG_NUM_PARTITIONS= KAFKA_NUM_PARTITIONS=x": "KAFKA_NUM_PARTITIONS: ",
		"KAFKA_CFG_NUM_PARTS=3":                            "KAFKA_CFG_NUM_PARTS: ",
	} {
		environ := strings.Fields(variables)
		translated, err := TranslateBitnami(environ)
		if err != nil {
			t.Fatal(err)
		}
		report := config.Host{}.Check(config.Input{Environ: translated})
		RestoreBitnamiNames(report, environ)
		if got := fmt.Sprint(report.Err(), report.Warnings); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", variables, got, want)
		}
	}
}
