package quota

import (
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

const (
	byteRate   = 100_000
	recordSize = 75_000
	// limitedHost is the source address of the connection load, so that its quota leaves the other loads alone.
	limitedHost = "127.0.0.2"
)

// outcome is what a load achieved.
type outcome struct {
	units     float64 // bytes, partitions or connections
	throttles []time.Duration
}

func (o *outcome) note(res kmsg.Response) {
	if d := throttleOf(res); d > 0 {
		o.throttles = append(o.throttles, d)
	}
}

// throttlePerQuota returns the sum of the throttle times for each second's worth of quota that the load got. The mean per response
// is not comparable: milliseconds decide whether a wait is reported in one response or in several.
func (o *outcome) throttlePerQuota(limit float64) (ms float64) {
	for _, d := range o.throttles {
		ms += float64(d.Milliseconds())
	}
	return ms / (o.units / limit)
}

// load is a client that goes as fast as the server lets it. The quotas are so low that it spends nearly all its time muted.
type load struct {
	name   string // also its client id and topic
	key    string
	limit  float64
	silent bool // no response reports its throttle times
	run    func(t *testing.T, addr, name string, end time.Time) outcome
}

func loads() []load {
	return []load{
		{"produce", "producer_byte_rate", byteRate, false, producing(1, 1)},
		{"produce-pipelined", "producer_byte_rate", byteRate, false, producing(-1, 5)},
		{"produce-acks0", "producer_byte_rate", byteRate, true, produceWithoutAcks},
		{"fetch", "consumer_byte_rate", byteRate, false, consume},
		{"mutations-strict", "controller_mutation_rate", 0.5, false, mutating(7, 3, 6)},
		{"mutations-permissive", "controller_mutation_rate", 0.5, false, mutating(5, 2, 4)},
		{"connections", "connection_creation_rate", 2, true, connect},
	}
}

func TestLoadsAgree(t *testing.T) {
	testnode.NeedsInterop(t)
	// Each window starts with a burst. Both durations end between two of them.
	duration := time.Duration(testnode.Rounds(40, 180)) * time.Second
	systems := [2]testnode.System{testnode.Ours, testnode.Apache}
	var addrs [2]string
	for i, system := range systems {
		addrs[i] = prepareNode(t, system)
	}
	all := loads()
	outcomes := make([][2]outcome, len(all))
	end := time.Now().Add(duration)
	var wg sync.WaitGroup
	for i, l := range all {
		for j, addr := range addrs {
			wg.Go(func() {
				t.Run(l.name+"/"+string(systems[j]), func(t *testing.T) { outcomes[i][j] = l.run(t, addr, l.name, end) })
			})
		}
	}
	wg.Wait()
	figures := map[string]any{}
	compare := func(what string, weir, kafka float64) {
		figures[what] = map[string]float64{"weir": weir, "kafka": kafka}
		t.Logf("%-40s Weir %10.2f  Kafka %10.2f  %+5.1f %%", what, weir, kafka, 100*(weir/kafka-1))
		if !(math.Abs(weir/kafka-1) <= 0.1) {
			t.Errorf("%s differs by more than 10 %%", what)
		}
	}
	for i, l := range all {
		weir, kafka := outcomes[i][0], outcomes[i][1]
		compare(l.name+" per second", weir.units/duration.Seconds(), kafka.units/duration.Seconds())
		if !l.silent {
			compare(l.name+" throttle ms", weir.throttlePerQuota(l.limit), kafka.throttlePerQuota(l.limit))
			t.Logf("%s throttle times\nWeir  %v\nKafka %v", l.name, weir.throttles, kafka.throttles)
		}
	}
	testnode.WriteResult(t, "quota", duration, figures)
}

// prepareNode starts a node, warms it up with every kind of request, and sets the quotas.
func prepareNode(t *testing.T, system testnode.System) (addr string) {
	n := testnode.New(t, testnode.Options{System: system})
	n.Start(t)
	for _, l := range loads() {
		newTopic(t, n.Addr, l.name, 1, 20, recordSize)
		e := clientID(l.name)
		if host := limitedHost; l.key == "connection_creation_rate" {
			e = entity{"ip": &host}
		}
		setQuota(t, n.Addr, e, l.key, l.limit)
	}
	c := dial(t, n.Addr, "")
	for _, req := range []kmsg.Request{createRequest(7, "warm", 1), growRequest(3, "warm", 2), deleteRequest(6, "warm")} {
		c.do(req)
	}
	for range 50 {
		c.do(fetchRequest("fetch", 0))
	}
	return n.Addr
}

func producing(acks int16, inFlight int) func(*testing.T, string, string, time.Time) outcome {
	return func(t *testing.T, addr, name string, end time.Time) (o outcome) {
		c, req := dial(t, addr, name), produceRequest(name, acks, recordSize)
		slots := make(chan struct{}, inFlight)
		var writer sync.WaitGroup
		writer.Go(func() {
			for range slots {
				if c.write(req) != nil {
					return // the reader sees it too, unless it has closed the connection
				}
			}
		})
		defer func() {
			close(slots)
			_ = c.conn.Close()
			writer.Wait()
		}()
		for range inFlight - 1 {
			slots <- struct{}{}
		}
		for time.Now().Before(end) {
			slots <- struct{}{}
			res := c.receive(req).(*kmsg.ProduceResponse)
			c.check(res.Topics[0].Partitions[0].ErrorCode)
			o.units += recordSize
			o.note(res)
		}
		return o
	}
}

func produceWithoutAcks(t *testing.T, addr, name string, end time.Time) outcome {
	c, observer, req := dial(t, addr, name), dial(t, addr, ""), produceRequest(name, 0, recordSize)
	before := observer.endOffset(name)
	err := c.conn.SetWriteDeadline(end)
	for err == nil {
		err = c.write(req)
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal(err)
	}
	return outcome{units: float64(observer.endOffset(name)-before) * recordSize}
}

func consume(t *testing.T, addr, name string, end time.Time) (o outcome) {
	c := dial(t, addr, name)
	var session, epoch int32
	for batches := int64(0); time.Now().Before(end); {
		req := fetchRequest(name, batches%20)
		req.SessionID, req.SessionEpoch = session, epoch
		res := c.do(req).(*kmsg.FetchResponse)
		c.check(res.ErrorCode)
		if session = res.SessionID; session != 0 {
			epoch++
		}
		if n := recordBytes(res); n > 0 {
			o.units += float64(n)
			batches++
		}
		o.note(res)
	}
	return o
}

// mutating creates, grows and deletes topics with the given versions.
func mutating(create, grow, remove int16) func(*testing.T, string, string, time.Time) outcome {
	return func(t *testing.T, addr, name string, end time.Time) (o outcome) {
		c := dial(t, addr, name)
		for step := 0; time.Now().Before(end); {
			topic := fmt.Sprint(name, step/3)
			res := c.do([]kmsg.Request{createRequest(create, topic, 1), growRequest(grow, topic, 2), deleteRequest(remove, topic)}[step%3])
			o.note(res)
			if code, _ := mutationResult(res); code != kerr.ThrottlingQuotaExceeded.Code {
				c.check(code)
				o.units += []float64{1, 1, 2}[step%3]
				step++
			}
		}
		return o
	}
}

// connect counts the connections that are served. The server delays the others and then closes them.
func connect(t *testing.T, addr, _ string, end time.Time) (o outcome) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(limitedHost)}}
	req := &kmsg.ApiVersionsRequest{Version: 2}
	for time.Now().Before(end) {
		conn, err := dialer.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		c := &client{t: t, conn: conn, format: kmsg.NewRequestFormatter()}
		if err = c.write(req); err == nil {
			_, err = c.read(req, testnode.Patience)
		}
		_ = conn.Close()
		switch {
		case err == nil:
			o.units++
		case errors.Is(err, os.ErrDeadlineExceeded):
			t.Fatal("a connection is neither served nor closed")
		}
	}
	return o
}
