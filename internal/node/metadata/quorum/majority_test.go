package quorum

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
)

func TestVoterIsStoppedOnlyIfNoAddressAccepts(t *testing.T) {
	cases := map[string]int{"refusing": 1, "silent": 1, "open": 0, "returning": 0, "silent open": 0, "": 0}
	for addresses, want := range cases {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			dial := func(ctx context.Context, address string) (net.Conn, error) {
				switch {
				case address == "silent":
					<-ctx.Done()
					return nil, ctx.Err()
				case address == "refusing", address == "returning" && time.Since(began) < voterProbeTime/2:
					return nil, syscall.ECONNREFUSED
				}
				conn, _ := net.Pipe()
				return conn, nil
			}
			transport := &Transport{o: TransportOptions{Dial: dial, Clock: clock.System{}}}
			if got := transport.countStopped(t.Context(), [][]string{strings.Fields(addresses)}); got != want {
				t.Errorf("%q: %d stopped, want %d", addresses, got, want)
			}
		})
	}
}
