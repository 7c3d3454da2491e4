package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/replication/partition"
)

// minHoldTimeout is how long a write with acks=1 may wait at least. Kafka ignores its timeout, so clients may send 0.
const minHoldTimeout = 30 * time.Second

var errStalled = errors.New("a write with acks=1 was not stored, " +
	"because this broker reaches neither the controller nor an in-sync follower")

// produceTimeout returns how long a request may wait for other nodes.
func produceTimeout(req *kmsg.ProduceRequest) time.Duration {
	timeout := time.Duration(req.TimeoutMillis) * time.Millisecond
	if partition.Acks(req.Acks) == partition.AcksLeader {
		return max(timeout, minHoldTimeout)
	}
	return timeout
}

// awaitStalledPartitions holds a request with acks=1 until none of its partitions is stalled. Nothing is appended
// meanwhile, because the client would send the whole request again.
//
// After an error the connection must be closed. The requests that follow on it have waited as long, so their client
// is about to send them again too.
func (s *produceState) awaitStalledPartitions(ctx context.Context) error {
	if s.acks != partition.AcksLeader {
		return nil
	}
	stallEnded := s.findStall()
	if stallEnded == nil {
		return nil
	}
	began := s.handler.Clock.Now()
	limited, cancel := clock.WithTimeout(ctx, s.handler.Clock, produceTimeout(s.req))
	defer cancel()
	for stallEnded != nil {
		clock.Wait(limited, s.handler.Clock, stallEnded)
		if limited.Err() != nil { // also if the stall has just ended, since the client may be gone
			return errStalled
		}
		s.img = s.handler.Images.Image()
		stallEnded = s.findStall()
	}
	// The client may have left unnoticed, because its close cannot overtake requests that fill the socket's buffer.
	timeout := time.Duration(s.req.TimeoutMillis) * time.Millisecond
	if timeout > 0 && s.handler.Clock.Now().Sub(began) > timeout {
		return errStalled
	}
	return nil
}

// findStall returns the result of CheckStall for the first stalled partition, or nil.
func (s *produceState) findStall() <-chan struct{} {
	for topic, index := range s.visitPartitions {
		replica, err := find(s.img, s.handler.Replicas, topic, index)
		if err != nil {
			continue // the append reports it
		}
		if stallEnded := replica.CheckStall(); stallEnded != nil {
			return stallEnded
		}
	}
	return nil
}
