package shareload

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// deposedServes is how long after its successor has begun a leader may still accept a fetch (docs/reference/groups.md).
	deposedServes = 200 * time.Millisecond
	// maxDecodeTime is how long a busy client may take from reading a response to noting its time in the records.
	maxDecodeTime = time.Second
)

// fetchLog is a client hook that finds out when the fetch of a record was sent. The client does not say which broker a record
// came from, but it decodes a broker's response before it sends that broker the next fetch.
type fetchLog struct {
	mu      sync.Mutex
	fetches []*fetch // of the last minute
	latest  map[int32]*fetch
}

type fetch struct{ sent, read, followed time.Time } // read and followed are zero until that has happened

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (l *fetchLog) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, took time.Duration, _ error) {
	if key != kmsg.ShareFetch.Int16() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.latest == nil {
		l.latest = map[int32]*fetch{}
	}
	f := &fetch{sent: time.Now().Add(-took)}
	if previous := l.latest[broker.NodeID]; previous != nil {
		previous.followed = f.sent
	}
	for len(l.fetches) > 0 && f.sent.Sub(l.fetches[0].sent) > time.Minute {
		l.fetches = l.fetches[1:]
	}
	l.fetches, l.latest[broker.NodeID] = append(l.fetches, f), f
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (l *fetchLog) OnBrokerRead(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if key == kmsg.ShareFetch.Int16() && err == nil {
		l.latest[broker.NodeID].read = time.Now()
	}
}

// findSendTime returns the earliest time at which the record's fetch can have been sent.
func (l *fetchLog) findSendTime(r *kgo.Record) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	received := receiveTime(r)
	for _, f := range l.fetches {
		if age := received.Sub(f.read); age >= 0 && age < maxDecodeTime && (f.followed.IsZero() || f.followed.After(received)) {
			return f.sent
		}
	}
	return received
}

func receiveTime(r *kgo.Record) time.Time { return r.AcquisitionDeadline().Add(-lockDuration) }
