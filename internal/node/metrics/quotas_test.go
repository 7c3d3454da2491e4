package metrics

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/quota"
	"weir/internal/node/quota/clients"
)

func TestQuotaSeriesAreBoundedAndDistinct(t *testing.T) {
	limits := new(quota.Limits)
	limits.Set(quota.Level{User: quota.Default, ID: quota.Default}, quota.Client{}, 1000)
	limits.Set(quota.Level{User: quota.Named}, quota.Client{User: "quiet"}, 1000)
	window := quota.Window{Samples: 11, SampleMs: 1000}
	quotas := clients.New(clock.NewManual(time.Unix(1e9, 0)), window, window)
	quotas.Configure(&clients.Config{Limits: [quota.Kinds]*quota.Limits{quota.Produce: limits}})
	produce := func(user, id string, size int) {
		quotas.Account(quota.Produce, quota.Client{User: user, ID: id}).RecordBytes(size)
	}
	long := strings.Repeat("x", 30_000)
	throttled := []string{"billing", "caf\xe9", "caf\xe8", "a\x1b\nb", "others", overflowLabel, long + "a", long + "b"}
	for _, id := range throttled {
		produce("ana", id, 12_345)
	}
	for i := range quota.MaxGroups {
		produce("ana", strconv.Itoa(i), 100)
	}
	produce("quiet", "app", 10)

	r := New()
	r.RegisterQuotas(quotas)
	_, text := get(t, serve(t, r, func() error { return nil }), "/metrics")
	omitted := fmt.Sprint(`omitted_clients{quota="producer_byte_rate"} `, quota.MaxGroups+2-quota.MaxShown)
	for part, want := range map[string]int{
		`produce_byte_rate{client_id="billing",user="ana"} 1234.5`:   1,
		`produce_throttle_time{client_id="billing",user="ana"} 2345`: 1,
		`produce_byte_rate{client_id="",user="quiet"} 1`:             1,
		`produce_throttle_time{client_id="",user="quiet"} 0`:         1,
		`produce_byte_rate{client_id="\"others\"",user="ana"} 80`:    1,

		"kafka_server_produce_byte_rate{": quota.MaxShown,
		"kafka_server_fetch_byte_rate{":   0,
		"} 2345\n":                        len(throttled),
		omitted:                           1,
		"\x1b":                            0,
		long[:200]:                        0,
	} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%q occurs %d times, want %d", part, got, want)
		}
	}
}
