package tier

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"

	"weir/internal/common/protocol/uuid"
)

// Written by Apache Kafka 4.4.0: two new segments, of which the second has no transaction index, and an update.
var kafkaRecords = []string{
	"0100000474786ee7ab246551e94f109b6ab1a9233a864c0000000000b9072b86da7049e8aa7e22e4e303c27100000000000000000000000000000003f1" +
		"00000001000001a2b44d0ba1000001a2b44d0d700200000000000000000000000000000f6c3e000000",
	"01000005676f6e65445548323f4144c09739c707435397eb000000000092b3156a0e3f459788ea6644162bd09100000000000000000000000000000003e7" +
		"00000001000001a2b44d0f61000001a2b44d10340200000000000000000000000000000f6932000001000101",
	"0101000474786ee7ab246551e94f109b6ab1a9233a864c0000000000b9072b86da7049e8aa7e22e4e303c2710000000001000001a2b44d0db9000100",
}

func TestRecordsAreKafkas(t *testing.T) {
	var c Catalog
	for _, text := range kafkaRecords {
		value, _ := hex.DecodeString(text)
		s, err := ParseRecord(value)
		if err != nil {
			t.Fatal(err)
		}
		if again := AppendRecord(nil, s); !bytes.Equal(again, value) {
			t.Errorf("wrote %x for %x", again, value)
		}
		c.Apply(s)
	}
	all := c.Partitions()
	gone, txn := c.View(all[0].TopicID, 0).Segments()[0], c.View(all[1].TopicID, 0).Segments()[0]
	if gone.State != CopyStarted || !gone.TxnIndexEmpty || txn.State != CopyFinished || txn.TxnIndexEmpty || txn.EndOffset != 1009 || txn.Partition.Topic != "txn" {
		t.Errorf("read %+v and %+v", gone, txn)
	}
}

// The partitions are those that Apache Kafka 4.4.0 chose among three.
func TestMetadataPartitionIsKafkas(t *testing.T) {
	for _, c := range []struct {
		topic           string
		partition, want int32
	}{
		{"56skZVHpTxCbarGpIzqGTA", 0, 0},
		{"5gPQaUu6SbGiifmzbLUaHA", 0, 1},
		{"7G5XDVJgRoitTcRjDZdlxw", 0, 2},
		{"BhEKz41oQt6kcgYpsVoN8Q", 0, 0},
		{"JdxmBYs8STyx97kMVU5jyA", 0, 1},
		{"RFVIMj9BRMCXOccHQ1OX6w", 0, 0},
		{"cfSiq5MuQsqQkQQUpkup8A", 0, 2},
		{"mZkbRsydSmSRdSMSRpgtPg", 0, 0},
		{"opmHIHzTQhiIWANgEaYjWw", 0, 1},
		{"pGCV6OxkSeeiDepSIBy4ZA", 0, 2},
		{"rH3zPJh4QGmtONk7ZC8bNQ", 0, 2},
	} {
		id, err := uuid.Parse(c.topic)
		if got := MetadataPartition(id, c.partition, 3); err != nil || got != c.want {
			t.Errorf("%s: partition %d, want %d (%v)", c.topic, got, c.want, err)
		}
	}
}

func TestLateAndRepeatedRecordsChangeNothing(t *testing.T) {
	var c Catalog
	for i, step := range []struct {
		state   State
		changes bool
	}{
		{CopyFinished, false}, {CopyStarted, true}, {CopyStarted, false}, {CopyFinished, true}, {CopyStarted, false},
		{DeleteStarted, true}, {CopyFinished, false}, {DeleteFinished, true}, {CopyFinished, false}, {DeleteStarted, false},
	} {
		s := segment(0, 9, 0, 0)
		if s.State = step.state; c.Apply(s) != step.changes {
			t.Errorf("step %d: state %d changes the catalog: %t", i, step.state, !step.changes)
		}
	}
	if left := c.Partitions(); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
}

func FuzzParseRecord(f *testing.F) {
	for _, text := range kafkaRecords {
		value, _ := hex.DecodeString(text)
		f.Add(value)
		f.Add(value[:len(value)/2])
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		s, err := ParseRecord(value)
		if s == nil || err != nil {
			return
		}
		if again, err := ParseRecord(AppendRecord(nil, s)); err != nil || !reflect.DeepEqual(again, s) {
			t.Fatalf("%+v became %+v: %v", s, again, err)
		}
		var c Catalog
		c.Apply(s)
		l := Log{Epochs: history(0, 0), Local: []Local{{Base: 10, Next: 10}}, Remote: c.View(s.Partition.TopicID, s.Partition.Index)}
		l.Garbage(5, 1, 1)
	})
}
