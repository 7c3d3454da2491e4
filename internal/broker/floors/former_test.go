package floors

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/metadata/policy"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

// listingController loses the first request, and notes the keys that the others remove.
type listingController struct {
	mu       sync.Mutex
	requests int
	removed  []string
}

func (c *listingController) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests++
	if c.requests == 1 {
		return nil, context.DeadlineExceeded
	}
	for _, edit := range req.(*kmsg.IncrementalAlterConfigsRequest).Resources[0].Configs {
		if edit.Op == kmsg.IncrementalAlterConfigOpDelete && !slices.Contains(c.removed, edit.Name) {
			c.removed = append(c.removed, edit.Name)
		}
	}
	rows := make([]kmsg.IncrementalAlterConfigsResponseResource, 1)
	return &kmsg.IncrementalAlterConfigsResponse{Resources: rows}, nil
}

func TestFormerSettingsEndWithTheirTimeOrTheSpace(t *testing.T) {
	const untilMs = 5000
	d := image.NewDelta(image.New())
	var keys []string
	for i, name := range []string{"a", "b"} {
		id := uuid.UUID{byte(i + 1)}
		f := policy.Former{Owner: "topic." + id.String(), Setting: "retention.ms", UntilMs: untilMs}
		keys = append(keys, f.Key())
		for _, r := range []records.Versioned{
			{Record: &records.TopicRecord{Name: name, TopicID: id}},
			image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, f.Key(), new("-1")),
		} {
			if err := d.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, x := range map[string]struct {
		nowMs       int64
		short, want []string
	}{
		"in time":               {nowMs: untilMs - 1},
		"over":                  {nowMs: untilMs, want: keys},
		"one topic lacks space": {short: []string{"b"}, want: keys[1:]},
		"another topic does":    {short: []string{"c"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := new(listingController)
			r := New(Options{
				NodeID: 1, Controller: c, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
				DeletionTime:    func() time.Time { return time.UnixMilli(x.nowMs) },
				ListShortTopics: func() []string { return x.short }, ExpiryInterval: time.Second,
			})
			r.Apply(d.Image(), d)
			go r.RunExpiry(t.Context())
			time.Sleep(time.Minute)
			c.mu.Lock()
			defer c.mu.Unlock()
			if !slices.Equal(c.removed, x.want) {
				t.Errorf("%s: removed %q, want %q", name, c.removed, x.want)
			}
		})
	}
}

func TestShortDiskEndsOnlyWhatItsBrokerInherits(t *testing.T) {
	cluster := image.Resource{Type: image.ResourceBroker}
	keyOf := func(owner string) string {
		return policy.Former{Owner: owner, Setting: "log.retention.ms", UntilMs: 1}.Key()
	}
	synctest.Test(t, func(t *testing.T) {
		c := new(listingController)
		r := New(Options{
			NodeID: 1, Controller: c, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
			DeletionTime:    func() time.Time { return time.UnixMilli(0) },
			ListShortTopics: func() []string { return []string{"a"} }, ExpiryInterval: time.Second,
		})
		go r.RunExpiry(t.Context())
		img := image.New()
		apply := func(change records.Versioned) {
			d := image.NewDelta(img)
			if err := d.Replay(change); err != nil {
				t.Fatal(err)
			}
			img = d.Image()
			r.Apply(img, d)
			time.Sleep(3 * time.Second)
		}
		apply(records.Versioned{Record: &records.TopicRecord{Name: "a", TopicID: uuid.UUID{1}}})
		for _, owner := range []string{"broker.1", "broker.2", "cluster"} { // the expiry rests between them
			apply(image.ConfigRecord(cluster, keyOf(owner), new("-1")))
			apply(image.ConfigRecord(cluster, keyOf(owner), nil))
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if want := []string{keyOf("broker.1"), keyOf("cluster")}; !slices.Equal(c.removed, want) {
			t.Errorf("removed %q, want %q", c.removed, want)
		}
	})
}
