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
func (d *produced) awaitStalledPartitions(ctx context.Context) error {
	if d.acks != partition.AcksLeader {
		return nil
	}
	stallEnded := d.findStall()
	if stallEnded == nil {
		return nil
	}
	began := d.p.Clock.Now()
	limited, cancel := clock.WithTimeout(ctx, d.p.Clock, produceTimeout(d.req))
	defer cancel()
	for stallEnded != nil {
		clock.Wait(limited, d.p.Clock, stallEnded)
		if limited.Err() != nil { // also if the stall has just ended, since the client may be gone
			return errStalled
		}
		d.img = d.p.Images.Image()
		stallEnded = d.findStall()
	}
	// The client may have left unnoticed, because its close cannot overtake requests that fill the socket's buffer.
	timeout := time.Duration(d.req.TimeoutMillis) * time.Millisecond
	if timeout > 0 && d.p.Clock.Now().Sub(began) > timeout {
		return errStalled
	}
	return nil
}

// findStall returns the result of CheckStall for the first stalled partition, or nil.
func (d *produced) findStall() <-chan struct{} {
	for i := range d.req.Topics {
		t := &d.req.Topics[i]
		topic, err := d.lookup(t)
		if err != nil {
			continue // the append reports it
		}
		for j := range t.Partitions {
			replica, err := find(d.img, d.p.Replicas, topic, t.Partitions[j].Partition)
			if err != nil {
				continue
			}
			if stallEnded := replica.CheckStall(); stallEnded != nil {
				return stallEnded
			}
		}
	}
	return nil
}
