package container

import (
	"testing"

	"weir/internal/config"
)

func TestBitnamiVariableReplacesNoOtherSetting(t *testing.T) {
	for name, c := range map[string]struct {
		in        config.Input
		isApplied bool
	}{
		"nothing else": {config.Input{}, true},
		"the file":     {config.Input{Text: []byte("log.dirs=/data")}, false},
		"an override":  {config.Input{Overrides: []string{"log.dirs=/data"}}, false},
		"a synonym":    {config.Input{Environ: []string{"KAFKA_LOG_DIR=/data"}}, false},
	} {
		c.in.Environ = append(c.in.Environ, "KAFKA_PROCESS_ROLES=broker", "KAFKA_CFG_LOG_DIRS=/leftover")
		if got := FindMixed(c.in).Settings; (len(got) > 0) != c.isApplied {
			t.Errorf("with %s: got %+v", name, got)
		}
	}
}
