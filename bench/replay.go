package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// replayVariable makes the benchmark's binary a consumer. It is a process of its own, so that its garbage collection does not
// delay the producers whose latency is measured.
const replayVariable = "WEIR_BENCH_REPLAY"

// replay describes a franz-go consumer with default settings that reads one partition.
type replay struct {
	Brokers        []string
	Topic          string
	Partition      int32
	From           int64
	End            int64         // it stops at this offset
	Length         time.Duration // or after this time
	BytesPerSecond float64       // 0 for as fast as it can
}

// runReplay prints a line at its first records, and then their rate in bytes of values per second, which includes its start.
func runReplay(spec string) error {
	var r replay
	if err := json.Unmarshal([]byte(spec), &r); err != nil {
		return err
	}
	start := time.Now()
	from := map[string]map[int32]kgo.Offset{r.Topic: {r.Partition: kgo.NewOffset().At(r.From)}}
	c, err := kgo.NewClient(kgo.SeedBrokers(r.Brokers...), kgo.ConsumePartitions(from))
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), r.Length+patience)
	defer cancel()
	next, bytes := r.From, int64(0)
	for bytes == 0 || next < r.End && time.Since(start) < r.Length {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			if record.Offset != next {
				return fmt.Errorf("got offset %d instead of %d", record.Offset, next)
			}
			if next++; next == r.From+1 {
				fmt.Println("started")
			}
			bytes += int64(len(record.Value))
		}
		if r.BytesPerSecond > 0 {
			sleepUntil(start.Add(time.Duration(float64(bytes) / r.BytesPerSecond * float64(time.Second))))
		}
	}
	fmt.Println(float64(bytes) / time.Since(start).Seconds())
	return nil
}
