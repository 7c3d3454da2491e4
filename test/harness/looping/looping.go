// Package looping plays applications that send one request again and again.
package looping

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// App describes an application. It ignores the responses, including their throttle times.
type App struct {
	ID          string
	Request     kmsg.Request
	Connections int
	Reconnects  bool   // it opens a connection for each request
	From        net.IP // its own address; may be nil
}

// Running is an App that has started.
type Running struct {
	Responses atomic.Int64
	Stop      func()
}

// NewMetadata returns a request for all topics.
func NewMetadata() kmsg.Request { return &kmsg.MetadataRequest{Version: 4} }

// NewCommit returns a commit of offset 0 in partition 0.
func NewCommit(group, topic string) kmsg.Request {
	return &kmsg.OffsetCommitRequest{Version: 5, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}},
	}}
}

// NewFetch returns a fetch from an offset of partition 0.
func NewFetch(topic string, offset int64, maxWait time.Duration) kmsg.Request {
	const maxBytes = 1 << 20
	partitions := []kmsg.FetchRequestTopicPartition{{FetchOffset: offset, PartitionMaxBytes: maxBytes}}
	return &kmsg.FetchRequest{
		Version: 4, ReplicaID: -1, MaxWaitMillis: int32(maxWait.Milliseconds()), MinBytes: 1, MaxBytes: maxBytes,
		Topics: []kmsg.FetchRequestTopic{{Topic: topic, Partitions: partitions}},
	}
}

// Start runs the application against a plaintext listener, at most until the test ends.
func (a App) Start(t testing.TB, address string) *Running {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	r := &Running{Stop: func() {
		cancel()
		wg.Wait()
	}}
	t.Cleanup(r.Stop)
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID(a.ID)).AppendRequest(nil, a.Request, 0)
	for range a.Connections {
		wg.Go(func() {
			for ctx.Err() == nil {
				if err := a.useConnection(ctx, address, frame, r); err != nil { // a quota may have refused it
					backOff(ctx)
				}
			}
		})
	}
	return r
}

func backOff(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(10 * time.Millisecond):
	}
}

func (a App) useConnection(ctx context.Context, address string, frame []byte, r *Running) error {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: a.From}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	size := make([]byte, 4)
	for {
		if _, err := conn.Write(frame); err != nil {
			return err
		}
		if _, err := io.ReadFull(conn, size); err != nil {
			return err
		}
		if _, err := io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(size))); err != nil {
			return err
		}
		r.Responses.Add(1)
		if a.Reconnects {
			return conn.(*net.TCPConn).SetLinger(0) // ports in TIME_WAIT would run out
		}
	}
}
