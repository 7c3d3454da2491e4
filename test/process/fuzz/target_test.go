package fuzz

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/test/harness/testnode"
)

const (
	memoryCap = 1 << 30
	// stallTimeout is far more than any request takes, even on a busy machine.
	stallTimeout = 2 * time.Minute
)

// target is a running node that is killed if its resident memory reaches memoryCap.
type target struct {
	*testnode.Node
	peak atomic.Int64
}

func startTarget(t *testing.T, o testnode.Options) *target {
	o.Binary = testnode.Binary(t) // built before the limit applies
	t.Setenv("GOMEMLIMIT", "640MiB")
	props := map[string]string{"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3"}
	maps.Copy(props, o.Props)
	o.Props = props
	n := &target{Node: testnode.New(t, o)}
	n.start(t)
	n.awaitCoordinators(t)
	return n
}

func (n *target) awaitCoordinators(t *testing.T) {
	for kind := range int8(2) {
		testnode.Until(t, stallTimeout, "the coordinators", func() error {
			res := call[*kmsg.FindCoordinatorResponse](t, n.Addr, &kmsg.FindCoordinatorRequest{
				Version: 1, CoordinatorKey: "k", CoordinatorType: kind,
			})
			groups := call[*kmsg.ListGroupsResponse](t, n.Addr, &kmsg.ListGroupsRequest{})
			txns := call[*kmsg.ListTransactionsResponse](t, n.Addr, &kmsg.ListTransactionsRequest{})
			return errors.Join(kerr.ErrorForCode(res.ErrorCode), kerr.ErrorForCode(groups.ErrorCode), kerr.ErrorForCode(txns.ErrorCode))
		})
	}
}

func (n *target) start(t *testing.T) {
	n.Launch(t)
	process, err := os.FindProcess(n.PID())
	must(t, err)
	gone := n.Gone()
	var watcher sync.WaitGroup
	t.Cleanup(watcher.Wait)
	watcher.Go(func() {
		for {
			if n.peak.Store(max(n.peak.Load(), peakMemory(process.Pid))); n.peak.Load() >= memoryCap {
				t.Errorf("resident memory reached %d MiB; killing the node: %v", n.peak.Load()>>20, process.Kill())
				return
			}
			select {
			case <-gone:
				return
			case <-t.Context().Done():
				return
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	n.WaitReady(t)
}

// peakMemory returns the kernel's high-water mark of a process's resident memory, or 0 if the process has ended.
func peakMemory(pid int) (bytes int64) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if _, rest, ok := strings.Cut(string(status), "VmHWM:"); err == nil && ok {
		if _, err := fmt.Sscan(rest, &bytes); err == nil {
			return bytes << 10
		}
	}
	return 0
}

func (n *target) createTopic(t *testing.T, name string, partitions int32, configs map[string]*string) [16]byte {
	t.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: 1}
	for key, value := range configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: value})
	}
	res := call[*kmsg.CreateTopicsResponse](t, n.Addr, &kmsg.CreateTopicsRequest{Version: 7, Topics: list(topic)})
	must(t, kerr.ErrorForCode(res.Topics[0].ErrorCode))
	n.WaitLeaders(t)
	return res.Topics[0].TopicID
}

// produce appends a batch to partition 0 with acks=all. It does not retry.
func (n *target) produce(topic string, records []byte) error {
	res, err := exchange(n.Addr, "producer", &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 60_000, Topics: list(
		kmsg.ProduceRequestTopic{Topic: topic, Partitions: list(kmsg.ProduceRequestTopicPartition{Records: records})},
	)})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

func encode(clientID string, req kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(nil, req, 1)
}

// errMalformed reports a response that clients cannot decode.
var errMalformed = errors.New("malformed response")

func roundTrip(conn net.Conn, frame []byte, req kmsg.Request) (kmsg.Response, error) {
	if err := conn.SetDeadline(time.Now().Add(stallTimeout)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(frame); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame = make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	res := req.ResponseKind()
	_, body, err := wire.ParseResponseHeader(frame, req.Key(), req.GetVersion())
	if err = errors.Join(err, res.ReadFrom(body)); err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return res, nil
}

// exchange sends one request on a new connection.
func exchange(addr, clientID string, req kmsg.Request) (kmsg.Response, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return roundTrip(conn, encode(clientID, req), req)
}

func call[R kmsg.Response](t *testing.T, addr string, req kmsg.Request) R {
	t.Helper()
	res, err := exchange(addr, "test", req)
	must(t, err)
	return res.(R)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func list[T any](items ...T) []T { return items }
