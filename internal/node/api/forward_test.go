package api

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/quorum"
)

func TestChangesWaitUntilTheNodeShowsThem(t *testing.T) {
	const prompt = 50 * time.Millisecond
	for name, c := range map[string]struct {
		validateOnly, inEnvelope bool
		timeoutMs                int32
		lag, want                time.Duration
	}{
		"a change":            {lag: prompt, want: prompt},
		"validation":          {validateOnly: true, lag: prompt},
		"in an envelope":      {inEnvelope: true, lag: prompt},
		"stuck":               {timeoutMs: 60000, lag: time.Hour, want: maxCatchUpWait},
		"stuck, five seconds": {timeoutMs: 5000, lag: time.Hour, want: 2500 * time.Millisecond},
		"stuck, no time":      {timeoutMs: 1, lag: time.Hour, want: minCatchUpWait},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			f := &Forward{
				Clock: clock.System{}, Controller: topicCreator(func(string) int16 { return 0 }), Logger: slog.New(slog.NewTextHandler(&log, nil)),
				CatchUp: func(ctx context.Context) error {
					select {
					case <-time.After(c.lag):
						return nil
					case <-ctx.Done():
						return ctx.Err()
					}
				},
			}
			ctx := t.Context()
			if !c.inEnvelope {
				ctx = quorum.OnBehalf(ctx, quorum.Origin{})
			}
			req := &kmsg.CreateTopicsRequest{ValidateOnly: c.validateOnly, TimeoutMillis: c.timeoutMs, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "new"}}}
			start := time.Now()
			res := f.Handle(ctx, nil, req).(wire.Message).Response.(*kmsg.CreateTopicsResponse)
			if got := time.Since(start); got != c.want || res.Topics[0].ErrorCode != 0 {
				t.Errorf("%s: waited %v, want %v; response %+v", name, got, c.want, res)
			}
			if warned := log.Len() > 0; warned != (c.lag > maxCatchUpWait) {
				t.Errorf("%s: logged %q", name, log.String())
			}
		})
	}
}
