package telemetry

import (
	"context"
	"encoding/binary"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/protocol/batch/compress"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/api/clientmetrics"
	"weir/internal/node/metadata/image"
)

const maxBytes = 1000

type rig struct {
	*Service
	t        *testing.T
	clock    *clock.Manual
	image    *image.Image
	exported []int // sizes
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, clock: clock.NewManual(time.Unix(1e9, 0)), image: image.New()}
	r.Service = New(Options{MaxBytes: maxBytes, Exporter: r, Random: rng.New(1), Clock: r.clock, Logger: slog.New(slog.DiscardHandler)})
	return r
}

func (r *rig) Export(_ []Label, metrics []byte) error {
	r.exported = append(r.exported, len(metrics))
	return nil
}

func (r *rig) subscribe(name string, pairs ...string) {
	d := image.NewDelta(r.image)
	for pair := range slices.Chunk(pairs, 2) {
		record := &records.ConfigRecord{ResourceType: image.ResourceClientMetrics, ResourceName: name, Name: pair[0], Value: &pair[1]}
		if err := d.Replay(records.Versioned{Record: record}); err != nil {
			r.t.Fatal(err)
		}
	}
	r.image = d.Image()
	r.Apply(r.image, d)
}

func client(n uint32) clientmetrics.Client {
	c := clientmetrics.Client{
		Instance: uuid.UUID{7}, ID: "c", SoftwareName: "probe",
		Source: netip.MustParseAddrPort("[::ffff:127.0.0.1]:5000"),
	}
	binary.BigEndian.PutUint32(c.Instance[12:], n)
	return c
}

func (r *rig) get(c clientmetrics.Client, want *kerr.Error) (res kmsg.GetTelemetrySubscriptionsResponse) {
	r.t.Helper()
	r.Subscribe(r.t.Context(), c, &res)
	if got := kerr.TypedErrorForCode(res.ErrorCode); got != want {
		r.t.Errorf("get: got %v, want %v", got, want)
	}
	return res
}

type push = kmsg.PushTelemetryRequest

func (r *rig) push(c clientmetrics.Client, req push, want *kerr.Error) {
	r.t.Helper()
	if got := r.Push(r.t.Context(), c, &req); got != want {
		r.t.Errorf("push: got %v, want %v", got, want)
	}
}

// The expectations are the responses of Apache Kafka 4.3.1.
func TestMatching(t *testing.T) {
	r := newRig(t)
	known := clientmetrics.Client{Instance: uuid.UUID{15: 1}}
	if got := r.get(known, nil); got.SubscriptionID != -725132321 || got.PushIntervalMillis != 300000 || len(got.RequestedMetrics) > 0 {
		t.Errorf("without a subscription: %+v", got)
	}
	a, b := r.get(clientmetrics.Client{}, nil), r.get(clientmetrics.Client{}, nil)
	if a.ClientInstanceID == b.ClientInstanceID {
		t.Errorf("two clients got the id %v", a.ClientInstanceID)
	}
	r.subscribe("both", "metrics", "b,a", "interval.ms", "1000", "match", "client_id=c.?,client_software_name=pro.*")
	r.subscribe("overlap", "metrics", "a,c", "interval.ms", "2000", "match", `client_id=c2,client_source_address=127\.0\.0\.1`)
	r.subscribe("slow", "metrics", "z", "interval.ms", "600000", "match", "client_id=slow")
	r.subscribe("twice", "metrics", "last", "match", "client_id=x,client_id=y")
	r.subscribe("all", "metrics", "*", "match", "client_id=c3")
	r.subscribe("java only", "metrics", "never", "match", "client_id=(?!x).*")
	for i, c := range []struct {
		id       string
		metrics  []string
		interval int32
	}{
		{"c", []string{"a", "b"}, 1000}, {"c2", []string{"a", "b", "c"}, 1000}, {"c3", []string{"*"}, 1000}, {"c22", nil, 300000},
		{"slow", []string{"z"}, 300000}, {"x", nil, 300000}, {"y", []string{"last"}, 300000},
	} {
		who := client(uint32(i))
		who.ID = c.id
		if got := r.get(who, nil); !slices.Equal(got.RequestedMetrics, c.metrics) || got.PushIntervalMillis != c.interval {
			t.Errorf("%s: %+v", c.id, got)
		}
	}
}

func TestThrottlingAndTermination(t *testing.T) {
	r, c := newRig(t), client(1)
	id := r.get(c, nil).SubscriptionID
	r.get(c, kerr.ThrottlingQuotaExceeded)
	r.push(c, push{SubscriptionID: id}, nil)
	r.clock.Advance(maxInterval - 1)
	r.push(c, push{SubscriptionID: id}, kerr.ThrottlingQuotaExceeded)
	r.clock.Advance(1)
	r.push(c, push{SubscriptionID: id}, nil)
	r.get(c, kerr.ThrottlingQuotaExceeded)

	r.subscribe("new", "metrics", "*")
	r.push(c, push{SubscriptionID: id}, kerr.UnknownSubscriptionID)
	id = r.get(c, nil).SubscriptionID
	r.push(c, push{SubscriptionID: id}, nil)
	other := newRig(t)
	other.subscribe("same", "metrics", "*")
	other.push(c, push{SubscriptionID: id}, nil) // another broker accepts the id

	disconnected, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Push(disconnected, c, &push{SubscriptionID: id, Terminating: true, Metrics: []byte{1}}); err != nil || len(r.exported) != 1 {
		t.Errorf("the last push: %v, exported %v", err, r.exported)
	}
	r.push(c, push{SubscriptionID: id}, kerr.InvalidRequest)
	r.push(c, push{SubscriptionID: id, Terminating: true}, kerr.InvalidRequest)
	if got, want := r.Stats(), (Stats{Throttled: 3, UnknownSubscriptions: 1, Exported: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	c.Source = netip.MustParseAddrPort("127.0.0.1:5001")
	r.get(c, nil) // on a new connection
	r.push(clientmetrics.Client{}, push{}, kerr.InvalidRequest)
	r.push(clientmetrics.Client{Instance: uuid.UUID{15: 1}}, push{}, kerr.InvalidRequest)
}

func compressed(t testing.TB, codec compress.Codec, n int) []byte {
	var w compress.Writer
	if err := w.Reset(codec, compress.LevelDefault, nil, false); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(make([]byte, n)); err != nil {
		t.Fatal(err)
	}
	out, err := w.Close()
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestPayloads(t *testing.T) {
	r, n := newRig(t), uint32(0)
	try := func(codec int8, metrics []byte, want *kerr.Error) {
		t.Helper()
		n++
		r.push(client(n), push{SubscriptionID: r.get(client(n), nil).SubscriptionID, CompressionType: codec, Metrics: metrics}, want)
	}
	try(0, make([]byte, maxBytes), nil)
	try(0, make([]byte, maxBytes+1), kerr.TelemetryTooLarge)
	try(-1, nil, kerr.UnsupportedCompressionType)
	try(5, nil, kerr.UnsupportedCompressionType)
	r.get(client(n), nil)
	for codec := compress.Gzip; codec <= compress.Zstd; codec++ {
		try(int8(codec), nil, nil)
		try(int8(codec), compressed(t, codec, maxBytes), nil)
		try(int8(codec), compressed(t, codec, maxBytes+1), kerr.InvalidRecord)
		try(int8(codec), []byte("abc"), kerr.InvalidRecord)
	}
	if !slices.Equal(r.exported, slices.Repeat([]int{maxBytes}, 5)) {
		t.Errorf("exported %v", r.exported)
	}
}

func TestInstancesAreBoundedAndExpire(t *testing.T) {
	r := newRig(t)
	for n := range uint32(maxInstances) {
		r.get(client(n), nil)
	}
	r.get(client(0), kerr.ThrottlingQuotaExceeded) // which makes 1 the oldest
	r.get(client(maxInstances), nil)
	r.get(client(0), kerr.ThrottlingQuotaExceeded)
	r.get(client(1), nil)
	if got := r.Stats().Instances; got != maxInstances {
		t.Errorf("%d instances", got)
	}
	r.clock.Advance(expiryIntervals * maxInterval)
	r.get(client(5), nil)
	if got := r.Stats().Instances; got != 1 || len(r.instances.byID) != 1 {
		t.Errorf("%d instances, %d cached", got, len(r.instances.byID))
	}
}

func FuzzPush(f *testing.F) {
	for codec := compress.Gzip; codec <= compress.Zstd; codec++ {
		f.Add(int8(codec), compressed(f, codec, maxBytes))
	}
	f.Fuzz(func(t *testing.T, codec int8, metrics []byte) {
		r, c := newRig(t), client(1)
		err := r.Push(t.Context(), c, &push{SubscriptionID: r.get(c, nil).SubscriptionID, CompressionType: codec, Metrics: metrics})
		if len(r.exported) > 0 && (err != nil || r.exported[0] > maxBytes) {
			t.Errorf("%v, exported %v", err, r.exported)
		}
	})
}
