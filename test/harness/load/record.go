package load

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// AbortedHeader marks the records of a transaction that its writer plans to abort.
const AbortedHeader = "aborted"

// In a compacted topic, every fourth record has a cold key. Its last value stays for long enough that the cleaner could lose it.
const (
	coldEvery      = 4
	coldKeys       = 500
	hotKeys        = 16
	tombstoneEvery = 7
)

// recordID names a record. Each writer numbers its records in each partition from 0.
type recordID struct{ partition, writer, number int }

func (id recordID) String() string {
	return fmt.Sprintf("record %d of writer %d in partition %d", id.number, id.writer, id.partition)
}

// keyPeriod returns after how many records the writer uses this record's key again.
func (id recordID) keyPeriod() int {
	if id.number%coldEvery == 0 {
		return coldEvery * coldKeys
	}
	return hotKeys
}

func (id recordID) key() int { return id.number % id.keyPeriod() }

func (id recordID) isTombstone() bool { return id.number%tombstoneEvery == 0 }

// makeRecord returns a record whose value repeats the label "partition/writer/number/".
func (c *Config) makeRecord(id recordID) *kgo.Record {
	label := fmt.Appendf(nil, "%d/%d/%d/", id.partition, id.writer, id.number)
	size := max(len(label), cmp.Or(c.Size, len(label)+id.number%200))
	r := &kgo.Record{Topic: c.Topic, Partition: int32(id.partition), Value: bytes.Repeat(label, size/len(label)+1)[:size]}
	if c.Compacted {
		r.Key = []byte(strconv.Itoa(id.key()))
		r.Headers = []kgo.RecordHeader{{Key: "label", Value: label}} // identifies a tombstone
		if id.isTombstone() {
			r.Value = nil
		}
	}
	if c.Writers[id.writer].aborts(id.number / c.Batch) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: AbortedHeader})
	}
	return r
}

func parseLabel(r *kgo.Record) (id recordID, ok bool) {
	label := r.Value
	if len(label) == 0 && len(r.Headers) > 0 {
		label = r.Headers[0].Value
	}
	for _, field := range []*int{&id.partition, &id.writer, &id.number} {
		digits, rest, _ := bytes.Cut(label, []byte("/"))
		n, err := strconv.Atoi(string(digits))
		if err != nil || n < 0 {
			return id, false
		}
		*field, label = n, rest
	}
	return id, true
}

func haveSameContent(a, b *kgo.Record) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) && (a.Value == nil) == (b.Value == nil) &&
		slices.EqualFunc(a.Headers, b.Headers, func(x, y kgo.RecordHeader) bool { return x.Key == y.Key && bytes.Equal(x.Value, y.Value) })
}
