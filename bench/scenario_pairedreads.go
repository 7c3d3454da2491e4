package bench

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
)

// backlog is a topic that one cluster has to serve.
type backlog struct {
	*contender
	topic   topic
	records int64
}

// readTwice measures the first read of new records, and the second, in which a broker can reuse work of the first.
func readTwice(all lineup, _ roundPlan) {
	var backlogs []backlog
	for _, c := range all {
		tp := c.topic(partitions, members)
		written := c.fill(tp, defaultLoad, amount[int64](c.Bench, 0.4*gb, 10<<20))
		backlogs = append(backlogs, backlog{contender: c, topic: tp, records: written.records})
	}
	all.quiesce()
	measureReads(backlogs, firstRateRow, firstCPURow)
	measureReads(backlogs, secondRateRow, secondCPURow)
	for _, b := range backlogs {
		b.drop(b.topic)
	}
}

// measureReads starts a consumer of each cluster at the same time.
func measureReads(backlogs []backlog, rateName, cpuName string) {
	ctx, cancel := context.WithTimeout(backlogs[0].Context(), patience)
	defer cancel()
	spans := make([]span, len(backlogs))
	readers, ctx := errgroup.WithContext(ctx)
	for i, b := range backlogs {
		readers.Go(func() (err error) {
			spans[i], err = b.read(ctx)
			return b.explain(err)
		})
	}
	if err := readers.Wait(); err != nil {
		backlogs[0].Fatal(err)
	}
	for i, b := range backlogs {
		b.putSpan(spans[i], rateName, cpuName, false)
	}
}

// read has kcat consume all records. It ends only when it has that many.
func (b backlog) read(ctx context.Context) (span, error) {
	before, err := b.readClocks()
	if err != nil {
		return span{}, err
	}
	cmd := b.newKcat(b.topic, "-C", "-q", "-o", "beginning", "-f", "", "-c", fmt.Sprint(b.records))
	if err := runCommand(ctx, cmd); err != nil {
		return span{}, err
	}
	after, err := b.readClocks()
	after.records = b.records
	return after.since(before), err
}
