package serve

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/backup"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/wire"
)

// A response has whole chunks, even beyond the request's limits. So only chunks that were read ahead stay in memory
// between two fetches, and yet no chunk is read twice.
const (
	// maxFetches is how many responses with records exist at a time.
	maxFetches = 8
	// A response takes no more chunks once it has fullBytes, or after maxWait.
	fullBytes = 1 << 20
	maxWait   = 250 * time.Millisecond
	// maxAttempts is how often in a row the store may fail for one partition.
	maxAttempts = 5
)

// workspace is the memory of one response.
type workspace struct {
	chunk   backup.Buffer
	sending *bufio.Writer
}

type partition struct {
	topic *backup.Topic
	log   *backup.Log

	mu       sync.Mutex // during a failover two brokers may fetch
	reader   *backup.Reader
	next     int64 // where the reader continues
	failures int
}

// read is a row of a response for which there are records.
type read struct {
	partition *partition
	offset    int64
	row       *wire.FetchPartition
}

// planFetch returns a response without records, and the reads that would fill it.
func (s *Server) planFetch(req *kmsg.FetchRequest) (*wire.FetchResponse, []read) {
	resp := &wire.FetchResponse{Version: req.Version}
	var reads []read
	for _, t := range req.Topics {
		partitions := s.partitions[t.TopicID]
		rows := make([]wire.FetchPartition, len(t.Partitions))
		for i, asked := range t.Partitions {
			rows[i] = wire.NewFetchPartition(asked.Partition)
			row := &rows[i]
			if asked.Partition < 0 || int(asked.Partition) >= len(partitions) {
				row.ErrorCode = kerr.UnknownTopicOrPartition.Code
				continue
			}
			p := &partitions[asked.Partition]
			row.LogStartOffset = p.log.Start
			row.HighWatermark = p.log.RestoredEnd()
			row.LastStableOffset = row.HighWatermark
			if asked.FetchOffset < row.LogStartOffset || asked.FetchOffset > row.HighWatermark {
				row.ErrorCode = kerr.OffsetOutOfRange.Code
			} else if asked.FetchOffset < row.HighWatermark {
				reads = append(reads, read{p, asked.FetchOffset, row})
			}
		}
		resp.Topics = append(resp.Topics, wire.FetchTopic{TopicID: t.TopicID, Partitions: rows})
	}
	return resp, reads
}

// awaitWorkspace returns nil, after a pause, if the fetch is to get no records.
func (s *Server) awaitWorkspace(ctx context.Context, req *kmsg.FetchRequest, hasReads bool) *workspace {
	// A link asks for a short wait while its other partitions wait for their followers.
	wait := min(maxWait, time.Duration(req.MaxWaitMillis)*time.Millisecond)
	var free <-chan *workspace
	if hasReads {
		free = s.workspaces
		wait = maxWait
	}
	select {
	case w := <-free:
		return w
	case <-time.After(wait):
	case <-ctx.Done():
	}
	return nil
}

// readRecords fills the first rows. A link names those partitions first that have waited longest.
func (s *Server) readRecords(ctx context.Context, reads []read, buf *backup.Buffer) error {
	began := time.Now()
	size := 0
	s.readAhead(ctx, reads, 0)
	for i, r := range reads {
		p := r.partition
		piece, err := p.readOrPostpone(ctx, s.o.Repository, r.offset, buf)
		if err == nil && piece.Gap != nil {
			err = s.o.OnGap(p.topic, p.log.Partition, piece.Gap)
		}
		if err != nil {
			return err
		}
		s.readAhead(ctx, reads, i+1)
		size += len(piece.Entries)
		if size >= fullBytes || time.Since(began) >= maxWait {
			r.row.Bytes = piece.Entries
			break
		}
		r.row.Bytes = bytes.Clone(piece.Entries) // the next read overwrites buf
	}
	return nil
}

// readAhead requests the chunks that this and the next fetches will need, if the partitions take turns from first on.
func (s *Server) readAhead(ctx context.Context, reads []read, first int) {
	count := min(len(reads), backup.MaxReadAhead)
	for depth := 1; depth <= backup.MaxReadAhead/count; depth++ {
		for i := range count {
			r := reads[(first+i)%len(reads)]
			r.partition.readAhead(ctx, s.o.Repository, r.offset, depth)
		}
	}
}

func (p *partition) readAhead(ctx context.Context, r *backup.Repository, offset int64, chunks int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// Finding any other offset takes requests, which are left to the partition's turn.
	if p.reader == nil && offset == p.log.Start {
		p.reader = r.NewReader(p.topic, *p.log)
		p.next = offset
	}
	if p.reader != nil {
		p.reader.ReadAhead(ctx, chunks)
	}
}

func (p *partition) closeLocked() {
	if p.reader != nil {
		p.reader.Close()
		p.reader = nil
	}
}

// readOrPostpone returns an empty piece for the store's first failures, so that the link asks again.
func (p *partition) readOrPostpone(
	ctx context.Context, r *backup.Repository, offset int64, buf *backup.Buffer,
) (backup.Piece, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	piece, err := p.readLocked(ctx, r, offset, buf)
	if err == nil {
		p.failures = 0
		return piece, nil
	}
	p.failures++
	if p.failures < maxAttempts {
		return backup.Piece{}, nil
	}
	return backup.Piece{}, fmt.Errorf("%s-%d cannot be read from %s: %w", p.topic.Name, p.log.Partition, r, err)
}

func (p *partition) readLocked(
	ctx context.Context, r *backup.Repository, offset int64, buf *backup.Buffer,
) (backup.Piece, error) {
	if p.reader == nil || p.next != offset {
		p.closeLocked()
		reader, err := r.OpenLog(ctx, p.topic, *p.log, offset)
		if err != nil {
			return backup.Piece{}, err
		}
		p.reader = reader
		p.next = offset
	}
	piece, err := p.reader.Next(ctx, buf)
	if err != nil {
		return backup.Piece{}, err
	}
	for entries := piece.Entries; len(entries) > 0; {
		entry, rest, err := batch.NextEntry(entries)
		if err != nil {
			p.closeLocked()
			return backup.Piece{}, err
		}
		p.next = entry.LastOffset() + 1
		entries = rest
	}
	return piece, nil
}
