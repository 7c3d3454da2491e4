package api

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
)

// benchClient passes decoded requests to a broker's table, so the benchmarks leave out the network and the codec.
type benchClient struct {
	*rig
	table *Table
	conn  *network.Conn
}

func newBenchClient(b *testing.B, partitions int32, isr ...int32) *benchClient {
	r := newRig(b, partitions, isr...)
	table := NewTable(slog.New(slog.DiscardHandler), r.newProduce(), r.fetcher())
	b.ReportAllocs()
	return &benchClient{rig: r, table: table, conn: new(network.Conn)}
}

func (c *benchClient) send(req kmsg.Request) wire.Response {
	call := &Call{Conn: c.conn, Header: wire.Header{Key: req.Key(), Version: req.GetVersion()}}
	return c.table.serve(c.Context(), call, req)
}

// write resets what the previous append has stamped into the batches, and sends them again.
func (c *benchClient) write(req *kmsg.ProduceRequest) wire.Response {
	for _, p := range req.Topics[0].Partitions {
		clear(p.Records[:8])
	}
	return c.send(req)
}

// read sends the next fetch of a session.
func (c *benchClient) read(req *kmsg.FetchRequest, offset int64) {
	for i := range req.Topics[0].Partitions {
		req.Topics[0].Partitions[i].FetchOffset = offset
	}
	res := c.send(req).(*wire.FetchResponse)
	if res.ErrorCode != 0 || len(res.Topics) == 0 || res.Topics[0].Partitions[0].ErrorCode != 0 {
		c.Fatalf("got %+v", res)
	}
	res.Release()
	req.SessionID = res.SessionID
	req.SessionEpoch++
}

func BenchmarkProduce(b *testing.B) {
	for _, partitions := range []int32{1, 8} {
		b.Run(fmt.Sprint("partitions=", partitions), func(b *testing.B) {
			c := newBenchClient(b, partitions, 1)
			req := produceRequest(1, all(partitions)...)
			for b.Loop() {
				if row := c.rows(c.write(req))[0]; row.ErrorCode != 0 {
					b.Fatalf("got %+v", row)
				}
			}
		})
	}
}

func BenchmarkConsumerFetch(b *testing.B) {
	for _, partitions := range []int32{1, 8} {
		b.Run(fmt.Sprint("partitions=", partitions), func(b *testing.B) {
			c := newBenchClient(b, partitions, 1)
			c.write(produceRequest(1, all(partitions)...))
			req := fetchQuery{inSession: true, order: all(partitions)}.request()
			for b.Loop() {
				c.read(req, 0)
			}
		})
	}
}

// BenchmarkReplicatedProduce is a write with acks=all, and the two fetches by which a follower commits it.
func BenchmarkReplicatedProduce(b *testing.B) {
	c := newBenchClient(b, 1, 1, 2)
	write := produceRequest(-1, 0)
	fetch := fetchQuery{inSession: true, order: all(1), wait: time.Second}.request()
	fetch.ReplicaID = 2
	for offset := int64(0); b.Loop(); offset++ {
		pending := c.pending(c.write(write))
		fetch.MinBytes = 1
		c.read(fetch, offset)
		fetch.MinBytes = 0
		c.send(withOffset(fetch, offset+1))
		fetch.SessionEpoch++
		<-pending.Done
		pending.Finish()
	}
}

func withOffset(req *kmsg.FetchRequest, offset int64) *kmsg.FetchRequest {
	req.Topics[0].Partitions[0].FetchOffset = offset
	return req
}
