// Package serve presents topics of a backup as the source of a mirror link, which is the only way for records to enter
// a running cluster at their offsets. It is no general broker: it has only the requests that a link sends.
//
//	serve.go     connections
//	send.go      writes responses
//	keys.go      mutual TLS
//	describe.go  versions, topics and offsets
//	fetch.go     records
//	gate.go      pauses for full disks, and for the rate
package serve

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
)

const (
	maxRequestBytes = 16 << 20
	sendBufferBytes = 256 << 10
	// peerTimeout limits a handshake and a write, so that a frozen broker gives its workspace back.
	peerTimeout = 30 * time.Second
)

// Options configure a Server.
type Options struct {
	Repository *backup.Repository
	Topics     []restoreplan.Topic
	ClusterID  string
	// BytesPerSecond limits all responses together; 0 is no limit.
	BytesPerSecond float64
	// Host and Port are where the brokers reach the listener.
	Host string
	Port int32
	Keys *Keys
	// OnGap is called, perhaps concurrently, before anything is served in place of lost records. An error ends Serve.
	OnGap func(t *backup.Topic, partition int32, gap *backup.Gap) error
}

// Server serves topics to the holder of its keys.
type Server struct {
	o          Options
	partitions map[uuid.UUID][]partition
	topics     map[string]*backup.Topic // by the names under which they are served
	workspaces chan *workspace
	gate       gate
}

// New returns a server that withholds all records until Allow.
func New(o Options) *Server {
	s := &Server{
		o: o, topics: map[string]*backup.Topic{}, partitions: map[uuid.UUID][]partition{},
		workspaces: make(chan *workspace, maxFetches),
	}
	s.gate.pacer.BytesPerSecond = o.BytesPerSecond
	for _, t := range o.Topics {
		partitions := make([]partition, len(t.Source.Logs))
		for i := range partitions {
			partitions[i] = partition{topic: &t, log: &t.Source.Logs[i]}
		}
		s.topics[t.Name] = t.Source
		s.partitions[t.Source.ID] = partitions
	}
	for range maxFetches {
		s.workspaces <- &workspace{sending: bufio.NewWriterSize(nil, sendBufferBytes)}
	}
	return s
}

// Serve runs until ctx ends or the backup cannot be read, and returns the cause. It closes the listener.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	ctx, stop := context.WithCancelCause(ctx)
	context.AfterFunc(ctx, func() { listener.Close() })
	var connections sync.WaitGroup
	defer connections.Wait()
	for {
		conn, err := listener.Accept()
		if err != nil {
			stop(err)
			return context.Cause(ctx)
		}
		connections.Go(func() {
			defer conn.Close()
			detach := context.AfterFunc(ctx, func() { conn.Close() })
			defer detach()
			s.serveConnection(ctx, newConnection(conn, s.o.Keys.server), stop)
		})
	}
}

// serveConnection leaves it to the broker to report a failed connection, and to open another.
func (s *Server) serveConnection(ctx context.Context, conn *connection, stop context.CancelCauseFunc) {
	handshake, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	err := conn.HandshakeContext(handshake)
	for err == nil {
		err = s.serveRequest(ctx, conn, stop)
	}
}

func (s *Server) serveRequest(ctx context.Context, conn *connection, stop context.CancelCauseFunc) error {
	header, req, err := readRequest(conn)
	if err != nil {
		return err
	}
	fetch, isFetch := req.(*kmsg.FetchRequest)
	if !isFetch {
		resp, err := s.describe(req)
		if err != nil {
			return err
		}
		frame := wire.AppendResponse(nil, header, resp)
		if frame == nil {
			return wire.ErrLongString
		}
		return conn.send(frame)
	}
	resp, reads := s.planFetch(fetch)
	w := s.awaitWorkspace(ctx, fetch, len(reads) > 0)
	if w == nil {
		return conn.sendFetch(header, resp)
	}
	defer func() { s.workspaces <- w }()
	admitted := s.gate.await(ctx)
	if !admitted {
		return conn.sendFetch(header, resp)
	}
	wantedBytes := float64(min(fetch.MaxBytes, fullBytes/4)) // joining larger chunks would only cost memory
	if s.o.BytesPerSecond > 0 {
		wantedBytes = min(wantedBytes, s.o.BytesPerSecond*maxWait.Seconds())
	}
	err = s.readRecords(ctx, reads, int(wantedBytes), &w.chunk)
	s.gate.settle(reads)
	if err != nil {
		stop(err)
		return err
	}
	return conn.sendBuffered(header, resp, w.sending)
}

func readRequest(conn io.Reader) (wire.Header, kmsg.Request, error) {
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return wire.Header{}, nil, err
	}
	if size > maxRequestBytes {
		return wire.Header{}, nil, fmt.Errorf("a request of %d bytes is too large", size)
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return wire.Header{}, nil, err
	}
	header, body, err := wire.ParseHeader(frame)
	if err != nil {
		return header, nil, err
	}
	req, err := wire.ReadRequest(header, body)
	return header, req, err
}
