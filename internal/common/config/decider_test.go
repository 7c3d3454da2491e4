package config

import (
	"strings"
	"testing"
)

func TestThrottleInAFileIsNotCalledIgnored(t *testing.T) {
	const key = "leader.replication.throttled.rate"
	static, warnings, err := Load("file", []byte(key+"=7"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if static.Long(key) != 7 || len(warnings) != 1 || warnings[0].Ignored || !strings.Contains(warnings[0].Message, "weir cluster set") {
		t.Errorf("the rate is %d, with the warnings %+v", static.Long(key), warnings)
	}
}
