package network

import (
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// A pipe has no buffer, so in these tests every response stays unread until the client reads it.

func TestAResponseMayStayUnreadForTheIdleTime(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for idle, pause := range map[time.Duration]time.Duration{
		10 * time.Minute: 10*time.Minute - time.Second, time.Second: 55 * time.Second, -1: month, math.MaxInt64: month,
	} {
		synctest.Test(t, func(t *testing.T) {
			o := options(echo, new(logs))
			o.IdleTimeout = idle
			nc := startPipeServer(t, o).connect()
			write(t, nc, metadata(1))
			wantAnswers(t, nc, 1)
			<-time.After(pause / 100) // too little to move the write deadline
			write(t, nc, metadata(2))
			<-time.After(pause)
			wantAnswers(t, nc, 2)
		})
	}
}

func TestAResponseThatStaysUnreadBeyondTheIdleTimeIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nc := startPipeServer(t, options(echo, new(logs))).connect()
		write(t, nc, metadata(1))
		<-time.After(11 * time.Minute)
		wantClosed(t, nc)
	})
}

func TestAnUnreadResponseDoesNotDelayAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t, options(echo, new(logs)))
		paused, reading := s.connect(), s.connect()
		write(t, paused, metadata(1))
		<-time.After(time.Minute)
		write(t, reading, metadata(1))
		synctest.Wait()
		stopped := make(chan struct{})
		go func() {
			stop(t, s.Server)
			close(stopped)
		}()
		defer func() { <-stopped }()
		<-time.After(unreadAtStop / 2)
		wantClosed(t, paused)
		wantAnswers(t, reading, 1)
	})
}

func TestARemovedListenerDropsItsUnreadResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t, options(echo, new(logs)))
		s.Start()
		nc := s.connect()
		write(t, nc, metadata(1))
		synctest.Wait()
		s.occupants([]string{listenerName})[0].conn.stopReading()
		<-time.After(2 * unreadInterval)
		wantClosed(t, nc)
	})
}

func TestLeakedConsumersWithUnreadResponsesGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := options(echo, new(logs))
		o.Limits.MaxConnections = crowd
		s := startPipeServer(t, o)
		for range crowd {
			write(t, s.connectFrom("192.0.2.1"), metadata(1))
		}
		newcomer := s.arrive()
		<-time.After(idleAfter / 2)
		if n := s.stats.Evicted.Load(); n != 0 {
			t.Errorf("%d connections were closed after a short pause", n)
		}
		<-time.After(idleAfter)
		if n := s.stats.Evicted.Load(); n != 1 {
			t.Fatalf("%d connections were closed for a new one", n)
		}
		write(t, newcomer, metadata(1))
		wantAnswers(t, newcomer, 1)
	})
}
