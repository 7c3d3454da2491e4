package packaging

import (
	"regexp"
	"testing"
)

// @system-service lacks cachestat, and an old libseccomp ignores the name. A refusal must then not kill the broker.
func TestUnitAllowsCachestatAndSurvivesRefusedCalls(t *testing.T) {
	unit := read(t, "../../../packaging/systemd/weir.service")
	for _, line := range []string{`SystemCallFilter=@system-service .*\bcachestat\b.*`, `SystemCallErrorNumber=EPERM`} {
		if !regexp.MustCompile(`(?m)^` + line + `$`).MatchString(unit) {
			t.Errorf("the unit has no line %s", line)
		}
	}
}
