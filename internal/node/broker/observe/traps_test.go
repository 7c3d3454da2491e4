package observe

import (
	"log/slog"
	"strings"
	"testing"

	"weir/internal/common/config"
)

func TestSettingsWithOverlookedEffectsAreLogged(t *testing.T) {
	for line, want := range map[string]string{
		"":                                  "",
		"broker.session.timeout.ms=9000":    `fast failover off" setting="broker.session.timeout.ms=9000"`,
		config.KeyFastDetection + "=false":  "fast failover off",
		"message.max.bytes=200000000":       "message.max.bytes is above socket.request.max.bytes",
		"socket.request.max.bytes=20000000": "",
	} {
		s, _, err := config.Load("f", []byte(line), nil)
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		WarnOfSettings(s, &config.Node{Broker: true}, slog.New(slog.NewTextHandler(&out, nil)))
		if got := out.String(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %s", line, got)
		}
	}
}

func TestDefaultLogDirIsLoggedInACluster(t *testing.T) {
	for _, x := range []struct {
		line   string
		voters int
		warns  bool
	}{{"", 3, true}, {"", 1, false}, {"log.dirs=/tmp/kafka-logs", 3, false}, {"log.dir=/data", 3, false}} {
		s, _, err := config.Load("f", []byte(x.line), nil)
		if err != nil {
			t.Fatal(err)
		}
		n := &config.Node{Broker: true, Controller: true, LogDirs: []string{"/tmp/kafka-logs"}}
		n.QuorumVoters = make([]config.Voter, x.voters)
		var out strings.Builder
		WarnOfSettings(s, n, slog.New(slog.NewTextHandler(&out, nil)))
		if strings.Contains(out.String(), "log.dirs is not set") != x.warns {
			t.Errorf("%+v: %s", x, &out)
		}
	}
}
