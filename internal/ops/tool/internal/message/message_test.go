package message

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/protocol/records"
	"weir/internal/ops/admin/client"
)

func TestDeserializers(t *testing.T) {
	for _, c := range []struct{ class, data, want string }{
		{"Short", "\xff\xfe", "-2"},
		{"Integer", "\x00\x00\x01\x00", "256"},
		{"Long", "\xff\xff\xff\xff\xff\xff\xff\xff", "-1"},
		{"Float", "\x3f\x80\x00\x00", "1.0"},
		{"Double", "\x42\x02\xa0\x5f\x20\x00\x00\x00", "1.0E10"},
		{"Boolean", "\x01", "true"},
		{"UUID", "f81d4fae-7dec-11d0-a765-00a0c91e6bf6", "f81d4fae-7dec-11d0-a765-00a0c91e6bf6"},
		{"Bytes", "a\x00\\", `a\x00\x5C`},
		{"ByteArray", "a\x00", "a\x00"},
		{"Integer", "1", ""},
		{"Boolean", "\x02", ""},
		{"UUID", "x", ""},
		{"Void", "", ""},
	} {
		d, err := newDeserializer("org.apache.kafka.common.serialization." + c.class + "Deserializer")
		if err != nil {
			t.Fatal(err)
		}
		got, err := d(nil, []byte(c.data))
		if string(got) != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s of %q: %q, %v", c.class, c.data, got, err)
		}
	}
	for _, class := range []string{"com.example.LongDeserializer", "org.apache.kafka.common.serialization.ListDeserializer"} {
		if _, err := newDeserializer(class); err == nil {
			t.Errorf("%s was taken", class)
		}
	}
}

func TestCoordinatorRecords(t *testing.T) {
	key := func(kind byte, m records.Message) []byte { return m.AppendTo([]byte{0, kind}, 0) }
	offsets := key(1, &records.OffsetCommitKey{Group: "g", Topic: "t", Partition: 2})
	for _, c := range []struct {
		class string
		r     kgo.Record
		want  string
	}{
		{"OffsetsMessageFormatter", kgo.Record{Key: offsets, Value: (&records.OffsetCommitValue{Offset: 7}).AppendTo([]byte{0, 3}, 3)},
			`{"key":{"type":1,"data":{"group":"g","topic":"t","partition":2}},"value":{"version":3,"data":{"offset":7,"leaderEpoch":0,"metadata":"","commitTimestamp":0}}}`},
		{"OffsetsMessageFormatter", kgo.Record{Key: offsets}, `{"key":{"type":1,"data":{"group":"g","topic":"t","partition":2}},"value":null}`},
		{"OffsetsMessageFormatter", kgo.Record{Key: offsets, Value: []byte{0, 99}}, `{"key":{"type":1,"data":{"group":"g","topic":"t","partition":2}},"value":{"version":99,"data":"unknown"}}`},
		{"GroupMetadataMessageFormatter", kgo.Record{Key: offsets}, ""},
		{"NoOpMessageFormatter", kgo.Record{Key: offsets}, ""},
	} {
		f, err := New(home+c.class, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := f.Append(nil, &c.r); err != nil || string(got) != c.want {
			t.Errorf("%s: %s, %v\nwant %s", c.class, got, err, c.want)
		}
	}
	f, err := New(home+"OffsetsMessageFormatter", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, broken := range []kgo.Record{{Key: []byte("k")}, {Key: offsets[:5]}, {Key: offsets, Value: []byte{0}}, {Key: offsets, Value: []byte{0, 3, 1}}} {
		if got, err := f.Append(nil, &broken); err == nil || len(got) > 0 {
			t.Errorf("%v: %q, %v", broken.Key, got, err)
		}
	}
	if _, err := New("my.Formatter", nil); err == nil {
		t.Error("my.Formatter was taken")
	}
}

func TestTimestamps(t *testing.T) {
	f, err := New(Default, client.Properties{"print.timestamp": "true", "print.value": "false"})
	if err != nil {
		t.Fatal(err)
	}
	got, err := f.Append(nil, &kgo.Record{Timestamp: time.UnixMilli(5)})
	if err != nil || string(got) != "CreateTime:5\n" {
		t.Errorf("%q, %v", got, err)
	}
}
