package fulldisk

import (
	"encoding/json"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/node/measure/capacity"
	"weir/test/harness/loopfs"
)

const steadyRate = 4_000_000 // bytes per second

func TestForecastAtHalfOfTheWay(t *testing.T) {
	for _, c := range []struct {
		kind   loopfs.Kind
		topics int
	}{{loopfs.Ext4, 1}, {loopfs.XFS, 1}, {loopfs.Ext4, 30}, {loopfs.XFS, 30}} {
		t.Run(fmt.Sprint(c.kind, "-", c.topics), func(t *testing.T) {
			t.Parallel()
			r := startRig(t, c.kind, 400<<20)
			for i := range c.topics {
				r.create(nameGrowing(i), 1)
			}
			// The free space is no measure of the way, because XFS sets aside space for growing files.
			half := time.Duration(r.disk.Available(r)/2) * time.Second / steadyRate
			refusal := r.writeSteadily(c.topics)
			time.Sleep(half) // the time is what the forecast is about
			f, made := r.readForecast(), time.Now()
			err := <-refusal
			took := time.Since(made)
			t.Logf("the forecast was %v, and after %v came: %v", f.FullIn(), took.Round(time.Millisecond), err)
			if (f.FullIn() - took).Abs() > took/5 {
				t.Errorf("the forecast is off by more than a fifth: %+v", f)
			}
			if got := len(f.Growing) + f.Others.Topics; got != c.topics {
				t.Errorf("%d topics grow: %+v", got, f)
			}
		})
	}
}

func nameGrowing(i int) string { return "growing-" + strconv.Itoa(i) }

// writeSteadily writes to the topics in turn, and sends the first error.
func (r *rig) writeSteadily(topics int) <-chan error {
	const interval = time.Second * recordBytes / steadyRate
	c := r.node.Client(r, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0),
		kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
	refusal := make(chan error, 1)
	go func() {
		var err error
		value, began := make([]byte, recordBytes), time.Now()
		for i := 0; err == nil; i++ {
			time.Sleep(time.Until(began.Add(time.Duration(i) * interval))) // paces the writes
			err = c.ProduceSync(r.Context(), &kgo.Record{Topic: nameGrowing(i % topics), Value: value}).FirstErr()
		}
		refusal <- err
	}()
	return refusal
}

func (r *rig) readForecast() capacity.Forecast {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(r.node.ID),
		ConfigNames: []string{meaning.ReportCapacity},
	}}
	resp, err := req.RequestWith(r.Context(), r.node.Client(r))
	r.check(err)
	var report capacity.Report
	r.check(json.Unmarshal([]byte(*resp.Resources[0].Configs[0].Value), &report))
	return report.Dirs[0].Forecast
}
