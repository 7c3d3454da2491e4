package api

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/metadata/image"
)

func TestProduceCatchesUpOnlyForUnknownPartitions(t *testing.T) {
	for name, c := range map[string]struct {
		lagging   *image.Image
		partition int32
		catchUps  int
		want      int16
	}{
		"a known partition":   {partition: 1},
		"a new topic":         {lagging: image.New(), catchUps: 1},
		"an added partition":  {lagging: newRig(t, 1, 1).images.Image(), partition: 1, catchUps: 1},
		"a missing partition": {partition: 2, catchUps: 1, want: kerr.UnknownTopicOrPartition.Code},
	} {
		for _, version := range []int16{12, 13} {
			r := newRig(t, 2, 1)
			current, catchUps := r.images.Image(), 0
			if c.lagging != nil {
				r.images.publish(c.lagging)
			}
			p := &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock}
			p.QuorumLeader = func() int32 { return 9 }
			p.CatchUp = func(context.Context) error {
				catchUps++
				r.images.publish(current)
				return nil
			}
			req := produceRequest(1, c.partition)
			req.Version, req.Topics[0].TopicID = version, rigTopic
			got := r.rows(p.Handle(t.Context(), r.call(), req))[0].ErrorCode
			if got != c.want || catchUps != c.catchUps {
				t.Errorf("%s, v%d: got code %d after %d catch-ups", name, version, got, catchUps)
			}
		}
	}
}

func TestWritesToMissingTopicsRarelyReachTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1)
		catchUps := 0
		p := &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock}
		p.QuorumLeader = func() int32 { return 9 }
		p.CatchUp = func(context.Context) error {
			catchUps++
			return nil
		}
		write := func(topic string, want int) {
			t.Helper()
			req := produceRequest(1, 0)
			req.Version, req.Topics[0].Topic = 12, topic
			got := r.rows(p.Handle(t.Context(), r.call(), req))[0].ErrorCode
			if got != kerr.UnknownTopicOrPartition.Code || catchUps != want {
				t.Fatalf("%s: got code %d after %d catch-ups, want %d catch-ups", topic, got, catchUps, want)
			}
		}
		write("not a name", 0)
		write("deleted", 1)
		write("deleted", 1)
		for i := 2; i < 2*maxMisses; i++ {
			write(strconv.Itoa(i), min(i, maxMisses))
		}
		time.Sleep(missPeriod)
		write("deleted", maxMisses+1)
		write("deleted", maxMisses+1)
	})
}

func TestAFailedCatchUpIsLogged(t *testing.T) {
	r := newRig(t, 1, 1)
	var log strings.Builder
	p := &Produce{Images: r.images, Replicas: r.replicas, Clock: r.clock}
	p.Logger = slog.New(slog.NewTextHandler(&log, nil))
	p.QuorumLeader = func() int32 { return 9 }
	p.CatchUp = func(context.Context) error { return context.DeadlineExceeded }
	for range 3 {
		p.Handle(t.Context(), r.call(), produceRequest(1, 5))
	}
	if strings.Count(log.String(), context.DeadlineExceeded.Error()) != 1 {
		t.Errorf("want the cause once, got:\n%s", &log)
	}
}
