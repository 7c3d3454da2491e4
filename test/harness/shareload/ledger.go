package shareload

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Figures count what has happened to the records.
type Figures struct {
	Records    int `json:"records"`
	Deliveries int `json:"deliveries"`
	Confirmed  int `json:"confirmed"`
	// Unconfirmed accepts and rejects have had an error that leaves their outcome open, and their records did not return.
	Unconfirmed int `json:"unconfirmed"`
	Exhausted   int `json:"at_delivery_limit"`
	// LastLost records were released in every delivery that arrived, and the response of their last one was lost.
	LastLost int `json:"last_delivery_lost"`
	// ByDeposed deliveries came after a confirmation, as Depose or ExpectFaults allow.
	ByDeposed int `json:"returned_by_deposed_leader"`
	// DeadLetters are the records in the dead-letter queue, with duplicates.
	DeadLetters int `json:"dead_letters,omitempty"`
}

// history is that of one record.
type history struct {
	count     int32 // the highest delivery count
	verdicts  int   // accepts and rejects that were not refused
	confirmed time.Time
}

// ledger holds the history of all records, by their number.
type ledger struct {
	mu        sync.Mutex
	records   []history
	newest    [Partitions]int // the highest confirmed number, plus one
	deposed   [Partitions]bool
	deposedAt time.Time
	faulty    bool // see ExpectFaults
	figures   Figures
	errs      []error
}

func (l *ledger) add() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records = append(l.records, history{})
	return len(l.records) - 1
}

func (l *ledger) size() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.records)
}

func (l *ledger) depose(partitions [Partitions]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deposed, l.deposedAt = partitions, time.Now()
}

func (l *ledger) failLocked(format string, args ...any) {
	if len(l.errs) < 20 {
		l.errs = append(l.errs, fmt.Errorf(format, args...))
	}
}

// unprocessable records are released in every delivery.
func unprocessable(n int) bool { return n%50 == 7 }

// invalid records are rejected.
func invalid(n int) bool { return n%10 == 4 }

// deliver checks a delivery whose fetch was sent at the given time, and returns the record's number and its acknowledgement.
func (l *ledger) deliver(r *kgo.Record, sent time.Time) (int, kgo.AckStatus) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n, count := int(r.Offset)*Partitions+int(r.Partition), r.DeliveryCount()
	if string(r.Value) != strconv.Itoa(n) || n >= len(l.records) || count < 1 || count > deliveryLimit {
		l.failLocked("offset %d of partition %d is %q with the delivery count %d", r.Offset, r.Partition, r.Value, count)
		return n, kgo.AckRelease
	}
	h := &l.records[n]
	h.count = max(h.count, count)
	l.figures.Deliveries++
	// The client fetches ahead, so a record may have waited in its buffer.
	switch received := receiveTime(r); {
	case h.confirmed.IsZero() || received.Before(h.confirmed):
	case l.deposed[r.Partition] && h.confirmed.After(l.deposedAt), l.faulty && sent.Before(h.confirmed.Add(deposedServes)):
		l.figures.ByDeposed++
	default:
		l.failLocked("offset %d of partition %d returns with the delivery count %d, %v after its confirmation at %s",
			r.Offset, r.Partition, count, received.Sub(h.confirmed), h.confirmed.Format(time.StampMilli))
	}
	if unprocessable(n) || n%10 == 3 && count == 1 {
		return n, kgo.AckRelease
	}
	if h.verdicts++; invalid(n) {
		return n, kgo.AckReject
	}
	return n, kgo.AckAccept
}

// conclude notes the result of accepts and rejects.
func (l *ledger) conclude(numbers []int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range numbers {
		switch h := &l.records[n]; {
		case errors.Is(err, kerr.InvalidRecordState):
			h.verdicts--
		case err == nil && h.confirmed.IsZero():
			h.confirmed = time.Now()
			l.newest[n%Partitions] = max(l.newest[n%Partitions], n+1)
		}
	}
}

func (l *ledger) confirmedSince(from int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p, newest := range l.newest {
		if newest <= from {
			return fmt.Errorf("partition %d has confirmed no record from number %d on; %d are produced", p, from, len(l.records))
		}
	}
	return nil
}

// audit checks the records once the group has no lag.
func (l *ledger) audit() (Figures, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.figures
	f.Records = len(l.records)
	for n, h := range l.records {
		switch {
		case !h.confirmed.IsZero():
			f.Confirmed++
		case h.verdicts > 0:
			f.Unconfirmed++
		case h.count == deliveryLimit:
			f.Exhausted++
		case unprocessable(n) && (h.count == deliveryLimit-1 || l.faulty && h.count > 0):
			f.LastLost++
		default:
			l.failLocked("offset %d of partition %d is lost after the delivery count %d", n/Partitions, n%Partitions, h.count)
		}
	}
	if f.Exhausted <= f.LastLost {
		l.failLocked("%d records have reached the delivery limit, and %d have ended one delivery before it", f.Exhausted, f.LastLost)
	}
	return f, errors.Join(l.errs...)
}
