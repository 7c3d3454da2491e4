package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTinyLimits(t *testing.T) {
	for setting, want := range map[string]string{
		"retention.ms=0":           "after only 0 ms",
		"retention.ms=30":          "after only 30 ms",
		"retention.ms=59999":       "after only 59 s",
		"retention.ms=604800":      "after only 604 s", // a week in seconds
		"log.retention.ms= 168":    "after only 168 ms",
		"log.retention.hours=0":    "at once",
		"retention.bytes=10":       "whatever their age",
		"retention.ms=60000":       "",
		"retention.ms=86400000":    "",
		"retention.ms=-1":          "",
		"retention.ms=":            "",
		"retention.bytes=1048576":  "",
		"log.retention.hours=1":    "",
		"local.retention.ms=30":    "",
		"delete.retention.ms=30":   "",
		"log.local.retention.ms=0": "",
	} {
		key, value, _ := strings.Cut(setting, "=")
		if got := ExplainTinyLimit(key, value); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", setting, got, want)
		}
	}
}

func TestFileWithATinyLimitGetsAWarning(t *testing.T) {
	const file = "node.id=1\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\nlog.retention.ms=168"
	_, warnings, err := Load("test", []byte(file), nil)
	if err != nil || !strings.Contains(fmt.Sprint(warnings), "log.retention.ms=168 deletes records after only 168 ms") {
		t.Errorf("got %v, %v", warnings, err)
	}
}
