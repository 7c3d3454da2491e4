package testnode

import (
	"testing"

	"weir/internal/common/base/platform"
)

// FreePort reserves a loopback port until the test ends. Connections are refused whenever no node listens on it.
func FreePort(t testing.TB) int {
	t.Helper()
	port, release, err := platform.ReservePort()
	if err != nil {
		t.Fatalf("reserve a port on 127.0.0.1: %v", err)
	}
	t.Cleanup(func() {
		if err := release(); err != nil {
			t.Errorf("release port %d: %v", port, err)
		}
	})
	return port
}
