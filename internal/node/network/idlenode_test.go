package network

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestIdleNodeKeepsItsPlaceWhileAClientWaits(t *testing.T) {
	for clientID, want := range map[string]int{followerClientID: 0, "application": 1} {
		synctest.Test(t, func(t *testing.T) {
			o := options(echo, new(logs))
			o.Limits.MaxConnections = 1
			o.ServesNodes = func(string) bool { return true }
			s := startPipeServer(t, o)
			established := s.arrive()
			write(t, established, withClientID(metadata(1), clientID))
			wantAnswers(t, established, 1)
			<-time.After(2 * idleAfter)

			newcomer := s.arrive()
			defer newcomer.Close()
			write(t, newcomer, metadata(1))
			<-time.After(idleAfter)
			if n := s.stats.Evicted.Load(); int(n) != want {
				t.Errorf("%s is idle, and %d connections were closed, want %d", clientID, n, want)
			}
		})
	}
}
