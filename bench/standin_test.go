package bench

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/test/harness/testnode"
)

const standInHeartbeat = 250 * time.Millisecond

// standIn is what controllers see of a broker: it registers, sends heartbeats, fetches the metadata log and accepts
// connections. It stores nothing.
type standIn struct {
	id          int32
	rack        string
	dir         uuid.UUID
	port        int
	controllers []string

	incarnation uuid.UUID
	epoch       int64
	fetched     atomic.Int64 // the next offset of the metadata log
	leaving     atomic.Bool  // its heartbeats ask for a controlled shutdown
	cancel      context.CancelFunc
	running     bool
	tasks       sync.WaitGroup
}

// start begins a new incarnation, as after a clean stop, which fetches from the given offset.
func (s *standIn) start(t *testing.T, offset int64) {
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", s.port))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	s.cancel = func() {
		_ = listener.Close() // first, so that a controller that dials again is refused
		cancel()
	}
	s.running = true
	s.incarnation = uuid.Random(rand.Reader)
	s.leaving.Store(false)
	s.fetched.Store(offset)

	run := func(task func() error) {
		s.tasks.Go(func() {
			err := task()
			if err != nil && ctx.Err() == nil {
				t.Errorf("broker %d: %v", s.id, err)
			}
		})
	}
	run(func() error { return s.accept(ctx, listener) })
	run(func() error {
		link := &controllerLink{addresses: s.controllers}
		if err := s.register(ctx, link); err != nil {
			return err
		}
		return s.sendHeartbeats(ctx, link)
	})
	run(func() error { return s.follow(ctx) })
}

// killStandIns closes the listener and all connections of each broker, as the end of a process does.
func killStandIns(brokers []*standIn) {
	for _, s := range brokers {
		if s.running {
			s.cancel()
			s.running = false
		}
	}
	for _, s := range brokers {
		s.tasks.Wait()
	}
}

func (s *standIn) register(ctx context.Context, link *controllerLink) error {
	req := &kmsg.BrokerRegistrationRequest{
		Version: 4, BrokerID: s.id, ClusterID: testnode.ClusterID, IncarnationID: s.incarnation,
		Rack: &s.rack, LogDirs: [][16]byte{s.dir}, PreviousBrokerEpoch: s.epoch,
		Listeners: []kmsg.BrokerRegistrationRequestListener{
			{Name: "PLAINTEXT", Host: "127.0.0.1", Port: uint16(s.port)},
		},
	}
	for _, f := range format.Served(false) {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max,
		})
	}
	var res kmsg.BrokerRegistrationResponse
	err := link.ask(ctx, req, &res, func() int16 { return res.ErrorCode })
	s.epoch = res.BrokerEpoch
	return err
}

func (s *standIn) sendHeartbeats(ctx context.Context, link *controllerLink) error {
	for {
		req := &kmsg.BrokerHeartbeatRequest{
			Version: 1, BrokerID: s.id, BrokerEpoch: s.epoch,
			CurrentMetadataOffset: s.fetched.Load() - 1, WantShutdown: s.leaving.Load(),
		}
		var res kmsg.BrokerHeartbeatResponse
		if err := link.ask(ctx, req, &res, func() int16 { return res.ErrorCode }); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(standInHeartbeat):
		}
	}
}

// follow fetches the metadata log and discards it.
func (s *standIn) follow(ctx context.Context) error {
	link := &controllerLink{addresses: s.controllers}
	for {
		batches, committed, err := link.fetch(ctx, s.fetched.Load())
		switch {
		case errors.Is(err, kerr.OffsetOutOfRange): // a broker would truncate its log, or load a snapshot
			s.fetched.Store(max(committed, 0))
		case err != nil:
			return err
		case len(batches) > 0:
			s.fetched.Store(batches[len(batches)-1].LastOffset() + 1)
		}
	}
}

func (s *standIn) accept(ctx context.Context, listener net.Listener) error {
	for {
		nc, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		s.tasks.Go(func() { serveAPIVersions(ctx, newConn(nc)) })
	}
}

// serveAPIVersions offers no other API. That is enough for a controller to watch the connection.
func serveAPIVersions(ctx context.Context, c *conn) {
	defer c.close()
	stop := context.AfterFunc(ctx, c.close)
	defer stop()
	c.limit = time.Hour
	for {
		header, err := c.frame()
		if err != nil || len(header) < 8 || kmsg.Key(binary.BigEndian.Uint16(header)) != kmsg.ApiVersions {
			return
		}
		res := kmsg.NewApiVersionsResponse()
		res.Version = int16(binary.BigEndian.Uint16(header[2:]))
		res.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: res.Key(), MaxVersion: 3}}
		correlationID := header[4:8]
		frame := res.AppendTo(append(make([]byte, 4), correlationID...))
		binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
		if _, err := c.nc.Write(frame); err != nil {
			return
		}
	}
}

// controllerLink is a connection to whichever controller is active. One goroutine uses it, with one context.
type controllerLink struct {
	addresses []string
	attempts  int
	conn      *conn
}

const linkRetry = 20 * time.Millisecond

// ask sends req to one controller after another until the active one responds. code reads the error code from res.
func (l *controllerLink) ask(ctx context.Context, req kmsg.Request, res kmsg.Response, code func() int16) error {
	deadline := time.Now().Add(patience)
	for {
		err := l.askOnce(ctx, req, res)
		if err == nil {
			err = kerr.ErrorForCode(code())
			if !kerr.IsRetriable(err) && !errors.Is(err, kerr.DuplicateBrokerRegistration) {
				return err
			}
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
		if l.conn != nil {
			l.conn.close()
			l.conn = nil
		}
		l.attempts++
		time.Sleep(linkRetry) // nothing announces the end of an election
	}
}

func (l *controllerLink) askOnce(ctx context.Context, req kmsg.Request, res kmsg.Response) error {
	if l.conn == nil {
		c, err := dial(l.addresses[l.attempts%len(l.addresses)])
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, c.close)
		l.conn = c
	}
	return l.conn.ask(req, res)
}

// fetch returns batches of the metadata log, which are valid until the next call, and its high watermark.
func (l *controllerLink) fetch(ctx context.Context, offset int64) ([]batch.Batch, int64, error) {
	const maxBytes = 1 << 20
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = offset, maxBytes
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxWaitMillis, req.MaxBytes = fetchVersion, 500, maxBytes
	req.Topics = []kmsg.FetchRequestTopic{
		{TopicID: uuid.MetadataTopic, Partitions: []kmsg.FetchRequestTopicPartition{partition}},
	}
	var res kmsg.FetchResponse
	var got kmsg.FetchResponseTopicPartition
	err := l.ask(ctx, req, &res, func() int16 {
		if res.ErrorCode != 0 {
			return res.ErrorCode
		}
		got = res.Topics[0].Partitions[0]
		return got.ErrorCode
	})
	if err != nil {
		return nil, got.HighWatermark, err
	}
	var batches []batch.Batch
	for raw := got.RecordBatches; ; {
		b, rest, err := batch.Next(raw)
		if errors.Is(err, batch.ErrShort) {
			return batches, got.HighWatermark, nil
		}
		if err != nil {
			return nil, 0, err
		}
		batches = append(batches, b)
		raw = rest
	}
}
