package badapps

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// process is a client with one connection to each node. It never retries or backs off, so the test sees each refusal.
type process struct {
	cluster    *cluster
	user       string
	address    net.IP
	clientID   string
	loginDelay time.Duration // how long it takes to get its credential
	conns      map[int32]net.Conn
}

// newProcess returns a process on one of the application's hosts, which are numbered from 1.
func (a *application) newProcess(host int) *process {
	address := net.IPv4(127, 0, a.network, byte(host))
	return &process{cluster: a.cluster, user: a.user, clientID: a.user, address: address}
}

// errDone ends a worker.
var errDone = errors.New("done")

// repeat lets each worker repeat a step with a process of its own, until the step returns errDone.
// Any other error fails the test.
func (a *application) repeat(workers int, step func(p *process, worker int) error) {
	a.Helper()
	ctx, cancel := context.WithTimeout(a.Context(), patience)
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var running sync.WaitGroup
	for worker := range workers {
		running.Go(func() {
			p := a.newProcess(1)
			defer p.close()
			var err error
			for err == nil && ctx.Err() == nil {
				err = step(p, worker)
			}
			if !errors.Is(err, errDone) {
				fail(err)
			}
		})
	}
	running.Wait()
	must(a.T, context.Cause(ctx))
}

// repeatFor is repeat for a length of time.
func (a *application) repeatFor(length time.Duration, workers int, step func(p *process, worker int) error) {
	a.Helper()
	end := time.Now().Add(length)
	a.repeat(workers, func(p *process, worker int) error {
		if time.Now().After(end) {
			return errDone
		}
		return step(p, worker)
	})
}

// pickNode spreads numbers over the nodes.
func pickNode(i int) int32 { return int32(i%nodeCount + 1) }

func inventID(prefix string) string {
	return fmt.Sprintf("%s%016x%016x", prefix, rand.Uint64(), rand.Uint64())
}

func (p *process) close() {
	for _, conn := range p.conns {
		conn.Close()
	}
	clear(p.conns)
}

func (p *process) logIn(node int32) error {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: p.address}, Timeout: patience}
	conn, err := dialer.Dial("tcp", p.cluster.Node(node).Addr)
	if err != nil {
		return err
	}
	if p.conns == nil {
		p.conns = map[int32]net.Conn{}
	}
	p.conns[node] = conn
	_, err = ask[kmsg.Response](p, node, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	if err != nil {
		return err
	}
	sleep(context.Background(), p.loginDelay)
	secret := []byte("\x00" + p.user + "\x00" + testnode.Password(p.user))
	req := &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: secret}
	res, err := ask[*kmsg.SASLAuthenticateResponse](p, node, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.ErrorCode)
}

// send writes a request in the version that it has, and logs in first if it must.
func (p *process) send(node int32, req kmsg.Request) error {
	if p.conns[node] == nil {
		if err := p.logIn(node); err != nil {
			return fmt.Errorf("logging in: %w", err)
		}
	}
	conn := p.conns[node]
	conn.SetDeadline(time.Now().Add(patience))
	_, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(p.clientID)).AppendRequest(nil, req, 1))
	return err
}

// ask sends a request and reads its response. The version must be one without tagged fields.
func ask[R kmsg.Response](p *process, node int32, req kmsg.Request) (R, error) {
	res := req.ResponseKind().(R)
	err := p.send(node, req)
	if err == nil {
		err = readResponse(p.conns[node], res)
	}
	if err != nil {
		return res, fmt.Errorf("%s to node %d: %w", kmsg.NameForKey(req.Key()), node, err)
	}
	return res, nil
}

func readResponse(conn net.Conn, res kmsg.Response) error {
	var header [8]byte // the size and the correlation id
	if _, err := io.ReadFull(conn, header[:]); err != nil {
		return err
	}
	body := make([]byte, binary.BigEndian.Uint32(header[:])-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	return res.ReadFrom(body)
}

// produce writes the same batch to each partition, with acks=all. It returns the first error of a partition.
func (p *process) produce(node int32, topic string, partitions []int32, records []byte) error {
	rows := make([]kmsg.ProduceRequestTopicPartition, len(partitions))
	for i, partition := range partitions {
		rows[i] = kmsg.ProduceRequestTopicPartition{Partition: partition, Records: records}
	}
	res, err := ask[*kmsg.ProduceResponse](p, node, &kmsg.ProduceRequest{
		Version: 8, Acks: -1, TimeoutMillis: int32(patience.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: rows}},
	})
	if err != nil {
		return err
	}
	for _, row := range res.Topics[0].Partitions {
		if row.ErrorMessage != nil {
			return fmt.Errorf("%s: %w", *row.ErrorMessage, kerr.ErrorForCode(row.ErrorCode))
		}
		if row.ErrorCode != 0 {
			return kerr.ErrorForCode(row.ErrorCode)
		}
	}
	return nil
}

// produceTo writes a batch to one partition, which it picks by a number.
func (p *process) produceTo(tp topic, i int, records []byte) error {
	partition := i % len(tp.leaders)
	return p.produce(tp.leaders[partition], tp.name, []int32{int32(partition)}, records)
}

// buildBatch returns a batch with one record of zeros.
func buildBatch(o batch.Options, valueBytes int) []byte {
	b := batch.NewBuilder(o)
	b.Append(time.Now().UnixMilli(), nil, make([]byte, valueBytes), nil)
	return b.Build()
}

// openProducer returns the first batch of a new idempotent producer.
func (p *process) openProducer(node int32) ([]byte, error) {
	res, err := ask[*kmsg.InitProducerIDResponse](p, node, &kmsg.InitProducerIDRequest{Version: 1})
	if err != nil {
		return nil, err
	}
	if res.ErrorCode == kerr.CoordinatorLoadInProgress.Code { // the node waits for its next block of ids
		sleep(context.Background(), 10*time.Millisecond)
		return p.openProducer(node)
	}
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = res.ProducerID, res.ProducerEpoch, 0
	return buildBatch(o, 10), kerr.ErrorForCode(res.ErrorCode)
}

// The types of key in FindCoordinator.
const (
	groupKey       int8 = 0
	transactionKey int8 = 1
)

func (p *process) findCoordinator(keyType int8, key string) (node int32, err error) {
	req := &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorType: keyType, CoordinatorKey: key}
	res, err := ask[*kmsg.FindCoordinatorResponse](p, pickNode(rand.Int()), req)
	if err != nil {
		return 0, err
	}
	return res.NodeID, kerr.ErrorForCode(res.ErrorCode)
}

func newCommit(group string, tp topic) *kmsg.OffsetCommitRequest {
	rows := make([]kmsg.OffsetCommitRequestTopicPartition, len(tp.leaders))
	for i := range rows {
		rows[i].Partition = int32(i)
	}
	topics := []kmsg.OffsetCommitRequestTopic{{Topic: tp.name, Partitions: rows}}
	return &kmsg.OffsetCommitRequest{Version: 5, Group: group, Generation: -1, Topics: topics}
}

// commit commits an offset for each partition, and returns the group's coordinator.
func (p *process) commit(group string, tp topic) (node int32, err error) {
	node, err = p.findCoordinator(groupKey, group)
	if err != nil {
		return node, err
	}
	res, err := ask[*kmsg.OffsetCommitResponse](p, node, newCommit(group, tp))
	if err != nil {
		return node, err
	}
	return node, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
}

// initTransactions registers a transactional id, and returns its coordinator.
func (p *process) initTransactions(id string) (node int32, err error) {
	node, err = p.findCoordinator(transactionKey, id)
	if err != nil {
		return node, err
	}
	req := &kmsg.InitProducerIDRequest{Version: 1, TransactionalID: &id, TransactionTimeoutMillis: 60_000}
	res, err := ask[*kmsg.InitProducerIDResponse](p, node, req)
	if err != nil {
		return node, err
	}
	return node, kerr.ErrorForCode(res.ErrorCode)
}

// newFetch returns a fetch of one partition that does not wait.
func newFetch(topic string, partition int, offset int64, maxBytes int32) *kmsg.FetchRequest {
	rows := []kmsg.FetchRequestTopicPartition{
		{Partition: int32(partition), FetchOffset: offset, PartitionMaxBytes: maxBytes},
	}
	topics := []kmsg.FetchRequestTopic{{Topic: topic, Partitions: rows}}
	return &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MinBytes: 1, MaxBytes: maxBytes, Topics: topics}
}
