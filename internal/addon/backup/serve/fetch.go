package serve

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
)

// A response has whole chunks, even beyond the request's limits. So only chunks that were read ahead stay in memory
// between two fetches, and yet no chunk is read twice.
const (
	// maxFetches is how many responses with records exist at a time.
	maxFetches = 8
	// A response takes no more chunks once it has fullBytes, or after maxWait.
	fullBytes = 1 << 20
	maxWait   = 250 * time.Millisecond
)

// workspace is the memory of one response.
type workspace struct {
	chunk   backup.Buffer
	sending *bufio.Writer
}

type partition struct {
	topic *restoreplan.Topic
	log   *backup.Log

	mu     sync.Mutex // during a failover two brokers may fetch
	reader *restoreplan.Reader
	next   int64 // where the reader continues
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

// readRecords fills the first rows. A link names those partitions first that have waited longest. While the response
// has less than wantedBytes, they take further turns, so that small chunks do not cost a round trip each.
func (s *Server) readRecords(ctx context.Context, reads []read, wantedBytes int, buf *backup.Buffer) error {
	began := time.Now()
	size := 0
	queue := slices.Clone(reads)
	s.readAhead(ctx, queue)
	for turn := 0; len(queue) > 0 && (turn < len(reads) || size < wantedBytes); turn++ {
		r := queue[0]
		queue = queue[1:]
		entries, err := s.readPiece(ctx, &r, buf)
		if err != nil {
			return err
		}
		if r.offset < r.partition.log.RestoredEnd() {
			queue = append(queue, r)
		}
		s.readAhead(ctx, queue)
		size += len(entries)
		isLast := size >= fullBytes || time.Since(began) >= maxWait
		if isLast && len(r.row.Bytes) == 0 {
			r.row.Bytes = entries // no further read overwrites buf
		} else {
			r.row.Bytes = append(r.row.Bytes, entries...)
		}
		if isLast {
			break
		}
	}
	return nil
}

// readPiece moves the read's offset beyond the entries that it returns.
func (s *Server) readPiece(ctx context.Context, r *read, buf *backup.Buffer) ([]byte, error) {
	p := r.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	piece, err := p.readLocked(ctx, s.o.Repository, r.offset, buf)
	if err != nil {
		return nil, fmt.Errorf("%s-%d cannot be read: %w", p.topic.Source.Name, p.log.Partition, err)
	}
	r.offset = p.next
	if piece.Gap != nil {
		err = s.o.OnGap(p.topic.Source, p.log.Partition, piece.Gap)
	}
	return piece.Entries, err
}

// readAhead requests the chunks that this and the next fetches will need, if the partitions take turns.
func (s *Server) readAhead(ctx context.Context, reads []read) {
	count := min(len(reads), backup.MaxReadAhead)
	for depth := 1; count > 0 && depth <= backup.MaxReadAhead/count; depth++ {
		for _, r := range reads[:count] {
			r.partition.readAhead(ctx, s.o.Repository, r.offset, depth)
		}
	}
}

func (p *partition) readAhead(ctx context.Context, r *backup.Repository, offset int64, chunks int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// Finding any other offset takes requests, which are left to the partition's turn.
	if p.reader == nil && offset == p.log.Start {
		p.reader, _ = p.topic.OpenLog(ctx, r, p.log.Partition, offset) // its turn reports an error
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

func (p *partition) readLocked(
	ctx context.Context, r *backup.Repository, offset int64, buf *backup.Buffer,
) (backup.Piece, error) {
	if p.reader == nil || p.next != offset {
		p.closeLocked()
		reader, err := p.topic.OpenLog(ctx, r, p.log.Partition, offset)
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
