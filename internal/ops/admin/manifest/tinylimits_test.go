package manifest

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/ops/admin"
)

func TestNewTopicWithATinyLimitGetsAWarning(t *testing.T) {
	for value, warns := range map[string]bool{"30": true, "2592000000": false} {
		var p Plan
		topic := Topic{Name: "t", Config: map[string]Setting{"retention.ms": {Value: value}}}
		p.planCreation(admin.Judge{}, topic, map[string]string{})
		if got := strings.Contains(fmt.Sprint(p.Changes[0].Risks), "retention.ms=30 deletes"); got != warns {
			t.Errorf("%s: got %+v", value, p.Changes)
		}
	}
}
