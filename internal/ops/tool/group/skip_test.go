package group

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
)

func skip(id string, k Skipping) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error { return Skip(ctx, s, id, k) }
}

func TestSkipKeepsCopies(t *testing.T) {
	c := start(t)
	commit(t, c, "billing", 1)
	upTo := func(offset int64) Skipping { return Skipping{Partition: "t:0", Last: &offset} }

	c.Expect(plain, skip("billing", Skipping{}), 1, `t 0 1 1 1 dlq.billing .* is created.*Nothing was changed`)
	c.Expect(yes, skip("billing", upTo(0)), 1, `already passed offset 0`)
	c.Expect(yes, skip("billing", upTo(5)), 1, `ends before offset 5`)
	c.Expect(yes, skip("billing", Skipping{Partition: "t:1"}), 1, `never committed in t-1`)
	c.Expect(yes, skip("billing", Skipping{Partition: "t"}), 1, `names one partition`)
	c.Expect(yes, skip("billing", Skipping{KeepIn: "t"}), 1, `cannot go to t itself`)
	c.Expect(yes, skip("billing", Skipping{KeepIn: "no name"}), 1, `the topic for the copies`)
	c.Expect(plain, describe("billing"), 0, `t 0 1 5 4`)

	c.Expect(yes, skip("billing", upTo(2)), 0, `has skipped 2 records.* weir copy dlq.billing --back`)
	c.Expect(yes, skip("billing", upTo(2)), 1, `already passed offset 2`)
	c.Expect(yes, skip("billing", Skipping{}), 0, `has skipped 1 record\.`)
	c.Expect(plain, describe("billing"), 0, `t 0 4 5 1`)

	reader := c.NewClient(kgo.ConsumeTopics("dlq.billing"))
	for _, want := range []string{"1", "2", "3"} {
		letter := reader.PollRecords(t.Context(), 1).Records()[0]
		h := letter.Headers[2]
		if string(letter.Key) != "k" || h.Key != "__dlq.errors.offset" || string(h.Value) != want {
			t.Errorf("the copy of offset %s has the key %q and the headers %q", want, letter.Key, letter.Headers)
		}
	}

	moveOn := func() { commit(t, c, "billing", 5) }
	c.Expect(shorttest.Answer("yes", moveOn), skip("billing", Skipping{}), 1, `changed since the preview`)
	c.Expect(yes, skip("billing", Skipping{}), 1, `has no unread records`)
}

func TestNoSkipWithoutACopy(t *testing.T) {
	c := start(t)
	commit(t, c, "billing", 1)
	create := func() { c.Expect(yes, skip("other", Skipping{KeepIn: "kept"}), 0, `has skipped`) }
	commit(t, c, "other", 0)
	c.Expect(shorttest.Answer("yes", create), skip("billing", Skipping{KeepIn: "kept"}), 1, `nothing was skipped`)
	c.Expect(plain, describe("billing"), 0, `t 0 1 5 4`)
}

func TestRunningConsumerContinuesAfterASkip(t *testing.T) {
	c := start(t)
	commit(t, c, "billing", 2)
	member := c.NewClient(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.HeartbeatInterval(100*time.Millisecond),
		kgo.FetchMaxWait(100*time.Millisecond))
	poll := func() int64 {
		for {
			if records := member.PollRecords(t.Context(), 10).Records(); len(records) > 0 {
				return records[0].Offset
			}
		}
	}
	if first := poll(); first != 2 {
		t.Fatalf("the consumer began at offset %d", first)
	}
	c.Expect(yes, skip("billing", Skipping{Partition: "t:0"}), 0, `has skipped 1 record.*running, with 1 member`)
	if next := poll(); next != 3 {
		t.Errorf("the consumer continued at offset %d", next)
	}
}
