package security

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

type recordPosition struct {
	partition int32
	offset    int64
}

// replaceLoad is a producer that logs in with a delegation token, and a consumer group that logs in with a password.
type replaceLoad struct {
	stopProducing context.CancelFunc
	producing     sync.WaitGroup

	mu           sync.Mutex
	acknowledged map[recordPosition]string
	consumed     map[recordPosition]string
}

func (r *replacement) loadClient(t *testing.T, l scramLogin, opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(append(r.clientOptions(l, r.Nodes...), kgo.MetadataMinAge(200*time.Millisecond)), opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func (r *replacement) startLoad(t *testing.T) *replaceLoad {
	token := r.createToken(t, r.Node(1), "loader")
	r.awaitMetadata(t)
	producer := r.loadClient(t, token, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic(loadTopic))
	consumer := r.loadClient(t, passwordLogin("loader").sha256(), kgo.ConsumerGroup(loadTopic), kgo.ConsumeTopics(loadTopic))
	ctx, cancel := context.WithCancel(t.Context())
	l := &replaceLoad{stopProducing: cancel, acknowledged: map[recordPosition]string{}, consumed: map[recordPosition]string{}}
	l.producing.Go(func() {
		// lint: paces the load on real nodes
		for next := 0; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			var records []*kgo.Record
			for range 30 {
				records = append(records, &kgo.Record{Partition: int32(next % 3), Value: []byte(strconv.Itoa(next))})
				next++
			}
			if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
				if t.Context().Err() == nil {
					t.Errorf("the producer failed: %v", err)
				}
				return
			}
			l.note(l.acknowledged, records)
		}
	})
	var consuming sync.WaitGroup
	consuming.Go(func() {
		for t.Context().Err() == nil {
			fetches := consumer.PollFetches(t.Context())
			if err := fetches.Err(); err != nil && t.Context().Err() == nil {
				t.Logf("the consumer reports: %v", err)
			}
			l.note(l.consumed, fetches.Records())
		}
	})
	t.Cleanup(func() {
		producer.Close()
		l.producing.Wait()
		consuming.Wait()
	})
	l.awaitProgress(t)
	return l
}

func (l *replaceLoad) note(into map[recordPosition]string, records []*kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, record := range records {
		into[recordPosition{record.Partition, record.Offset}] = string(record.Value)
	}
}

func (l *replaceLoad) counts() (acknowledged, consumed int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acknowledged), len(l.consumed)
}

// awaitProgress waits until records that are produced from now on have been acknowledged and consumed.
func (l *replaceLoad) awaitProgress(t *testing.T) {
	t.Helper()
	start, _ := l.counts()
	testnode.Until(t, replaceTimeout, "the load makes progress", func() error {
		if acknowledged, consumed := l.counts(); min(acknowledged, consumed) < start+90 {
			return fmt.Errorf("%d records acknowledged and %d consumed, after %d", acknowledged, consumed, start)
		}
		return nil
	})
}

// stopAndVerify checks that the group has seen, and the log holds, exactly the acknowledged records at their offsets.
func (l *replaceLoad) stopAndVerify(t *testing.T, r *replacement) {
	l.stopProducing()
	l.producing.Wait()
	testnode.Until(t, replaceTimeout, "the group has consumed what was acknowledged", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if !maps.Equal(l.acknowledged, l.consumed) {
			return fmt.Errorf("the %d acknowledged records differ from the %d consumed", len(l.acknowledged), len(l.consumed))
		}
		return nil
	})
	reader := r.loadClient(t, passwordLogin("loader"), kgo.ConsumeTopics(loadTopic))
	ctx, cancel := context.WithTimeout(t.Context(), replaceTimeout)
	defer cancel()
	stored := map[recordPosition]string{}
	for len(stored) < len(l.acknowledged) && ctx.Err() == nil {
		l.note(stored, reader.PollFetches(ctx).Records())
	}
	if !maps.Equal(stored, l.acknowledged) {
		t.Errorf("the %d acknowledged records differ from the %d stored", len(l.acknowledged), len(stored))
	}
	t.Logf("%d records acknowledged", len(l.acknowledged))
}
