package zklistener

import (
	"log/slog"
	"net"
	"strings"
	"testing"
)

func TestOpenZooKeeperListenerIsLogged(t *testing.T) {
	for ip, want := range map[string]bool{"127.0.0.1": false, "::1": false, "0.0.0.0": true, "::": true, "192.0.2.1": true} {
		var log strings.Builder
		LogAddress(slog.New(slog.NewTextHandler(&log, nil)), &net.TCPAddr{IP: net.ParseIP(ip), Port: 2181})
		if got := strings.Contains(log.String(), "without authentication"); got != want {
			t.Errorf("%s: %s", ip, &log)
		}
	}
}
