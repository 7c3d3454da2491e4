package rebalance

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/node/metadata/balance"
)

// sampleTwoBrokers samples a cluster in which broker 1 leads t-1, broker 2 leads t-2, and broker 3 leads nothing.
func sampleTwoBrokers(
	t *testing.T, size func(ctx context.Context, broker int32, elapsed time.Duration) (int64, error),
) (rates [2]int64, took time.Duration, err error) {
	c := &balance.Cluster{Brokers: []balance.Broker{{ID: 1}, {ID: 2}, {ID: 3}}}
	for _, id := range []int32{1, 2} {
		c.Partitions = append(c.Partitions, balance.Partition{ID: balance.ID{Topic: "t", Partition: id}, Leader: id})
	}
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		read := func(ctx context.Context, broker int32) (map[balance.ID]int64, error) {
			if broker == 3 {
				return nil, errors.New("broker 3 leads nothing, and may be slow")
			}
			bytes, err := size(ctx, broker, time.Since(start))
			return map[balance.ID]int64{{Topic: "t", Partition: broker}: bytes}, err
		}
		err = SampleTraffic(t.Context(), c, DefaultSampleTime, idleReadings, read)
		took = time.Since(start)
	})
	return [2]int64{c.Partitions[0].Rate, c.Partitions[1].Rate}, took, err
}

func TestSampleSurvivesRetentionAndASlowBroker(t *testing.T) {
	rates, _, err := sampleTwoBrokers(t, func(_ context.Context, broker int32, elapsed time.Duration) (int64, error) {
		if broker == 1 {
			return elapsed.Milliseconds() % 12_000, nil
		}
		time.Sleep(3 * time.Second) // in simulated time
		return 7 * elapsed.Milliseconds(), nil
	})
	if rates != [2]int64{1000, 7000} || err != nil {
		t.Error(rates, err)
	}
}

func TestSampleOfAnIdleClusterEndsEarly(t *testing.T) {
	_, took, err := sampleTwoBrokers(t, func(context.Context, int32, time.Duration) (int64, error) { return 500, nil })
	if took != 2*time.Second || err != nil {
		t.Error(took, err)
	}
}

func TestSampleSetsNoRatesIfABrokerStopsResponding(t *testing.T) {
	rates, _, err := sampleTwoBrokers(t, func(ctx context.Context, broker int32, elapsed time.Duration) (int64, error) {
		if broker == 2 && elapsed > 3*time.Second {
			<-ctx.Done()
		}
		return elapsed.Milliseconds(), ctx.Err()
	})
	notes := Proposal{NoSample: err}.TrafficNotes()
	if rates != [2]int64{} || len(notes) != 1 || !strings.Contains(notes[0], "ignores traffic") {
		t.Error(rates, notes)
	}
}

func TestSampleSkipsWhatABrokerDoesNotList(t *testing.T) {
	id := balance.ID{Topic: "t"}
	c := &balance.Cluster{
		Brokers:    []balance.Broker{{ID: 1}},
		Partitions: []balance.Partition{{ID: id, Leader: 1}, {ID: balance.ID{Topic: "offline"}, Leader: -1}},
	}
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		read := func(context.Context, int32) (map[balance.ID]int64, error) {
			if time.Since(start) == 3*time.Second { // its disk stalls
				return nil, nil
			}
			return map[balance.ID]int64{id: 1e9 + time.Since(start).Milliseconds()}, nil
		}
		err := SampleTraffic(t.Context(), c, 5*time.Second, idleReadings, read)
		if rate := c.Partitions[0].Rate; rate != 1000 || err != nil {
			t.Error(rate, err)
		}
	})
}

func TestSampleIsLeftOutIfUnwantedOrNothingHasToLeave(t *testing.T) {
	for _, o := range []Options{{IgnoreTraffic: true}, {Leaving: []int32{2}}} {
		c := &balance.Cluster{Brokers: []balance.Broker{{ID: 1}, {ID: 2}}}
		o.SampleTime = time.Millisecond
		if err := weighTraffic(t.Context(), nil, o, c, nil); err != nil || c.Brokers[0].Sample != nil {
			t.Errorf("%+v: %v, %+v", o, err, c.Brokers)
		}
	}
}
