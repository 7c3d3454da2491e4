package survey

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// fake is three brokers, of which broker N leads partition N-1 of the mirror t. A second mirror is not in the metadata.
type fake struct {
	delay  map[int32]time.Duration
	unable map[int32]bool
	behind map[int32]int
}

func (f *fake) do(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	broker = max(broker, 1)
	delay, unable := f.delay[broker], f.unable[broker]
	if clock.Sleep(ctx, clock.System{}, delay); ctx.Err() != nil {
		return nil, ctx.Err()
	}
	describe, ok := req.(*kmsg.DescribeConfigsRequest)
	if !ok {
		resp := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Topic: new("t"), TopicID: uuid.UUID{1}}}}
		for i := range int32(3) {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: i + 1})
			resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, kmsg.MetadataResponseTopicPartition{Partition: i, Leader: i + 1})
		}
		return resp, nil
	}
	resp := &kmsg.DescribeConfigsResponse{}
	for _, asked := range describe.Resources {
		out := kmsg.DescribeConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName}
		for _, e := range f.rows(broker, asked.ResourceName) {
			if !unable {
				out.Configs = append(out.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: e.Key, Value: e.Value})
			}
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp, nil
}

func (f *fake) rows(broker int32, resource string) []mirror.Edit {
	switch resource {
	case "":
		rows := []mirror.Edit{{Key: mirror.StateKey, Value: new(fmt.Sprint(100 - f.behind[broker]))}}
		for _, id := range []uuid.UUID{{1}, {2}} {
			rows = append(rows, (&mirror.Topic{ID: id, Link: "dr", State: mirror.Mirroring, Counter: 1}).Edits()...)
		}
		return rows
	case "t":
		text, _ := json.Marshal([]mirror.Status{{TopicID: uuid.UUID{1}, Partition: broker - 1, End: 1, SourceEnd: 3}})
		return []mirror.Edit{{Key: mirror.StatusKey.Name(), Value: new(string(text))}}
	}
	return []mirror.Edit{{Key: mirror.StatusKey.Name(), Value: new("[]")}}
}

func (f *fake) reader() *Reader {
	return NewReader(Options{Do: f.do, Clock: clock.System{}, Timeout: time.Hour, Wait: time.Minute})
}

func TestSlowBrokerDelaysOneReadAndIsUsedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := (&fake{delay: map[int32]time.Duration{2: 10 * time.Minute}}).reader(), time.Now()
		read := func(want Summary) {
			t.Helper()
			v, err := r.Read(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if got := Summarize(v.Topics...); got != want || len(v.Unable()) > 0 || len(v.Mirrors("dr")) != 2 {
				t.Fatalf("%+v, want %+v, of %+v", got, want, v)
			}
		}
		for range 3 {
			read(Summary{Partitions: 3, Unknown: 2, Unreported: 2, Lag: 4}) // one mirror is not in the metadata
		}
		if waited := time.Since(began); waited != time.Minute {
			t.Errorf("three reads took %s of the bubble's time", waited)
		}
		time.Sleep(time.Hour)
		read(Summary{Partitions: 3, Unknown: 1, Unreported: 1, Lag: 6})
	})
}

func TestBrokersThatCannotMirrorAreNamed(t *testing.T) {
	v, err := (&fake{unable: map[int32]bool{1: true}}).reader().Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(v.Unable(), v.Topic("t").Partitions[0].Err); got != "[1] its leader, broker 1, cannot mirror" {
		t.Error(got)
	}
	if _, err := (&fake{unable: map[int32]bool{1: true, 2: true, 3: true}}).reader().Read(t.Context()); !errors.Is(err, ErrUnsupported) {
		t.Error(err)
	}
}

func TestReadNeverGoesBack(t *testing.T) {
	f := &fake{}
	r := f.reader()
	for _, step := range []struct {
		behind map[int32]int
		want   error
	}{{nil, nil}, {map[int32]int{1: 1, 2: 1}, nil}, {map[int32]int{1: 1, 2: 1, 3: 1}, errBehind}} {
		f.behind = step.behind
		if _, err := r.Read(t.Context()); !errors.Is(err, step.want) {
			t.Errorf("with %v: %v", step.behind, err)
		}
	}
}

// Apache Kafka 1.0.2 refuses the default broker. A newer broker gives the same code for a response that is too large.
func TestOnlyAnOldBrokersRefusalMeansUnsupported(t *testing.T) {
	for version, want := range []error{ErrUnsupported, kerr.InvalidRequest} {
		do := func(context.Context, int32, kmsg.Request) (kmsg.Response, error) {
			rows := []kmsg.DescribeConfigsResponseResource{{ErrorCode: kerr.InvalidRequest.Code}}
			return &kmsg.DescribeConfigsResponse{Version: int16(version), Resources: rows}, nil
		}
		r := NewReader(Options{Do: do, Clock: clock.System{}, Timeout: time.Hour})
		if _, err := r.State(t.Context(), AnyBroker); !errors.Is(err, want) {
			t.Errorf("version %d: %v, want %v", version, err, want)
		}
	}
}
