package restoreplan

import (
	"context"
	"errors"
	"slices"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/batch"
)

var errChanged = errors.New("an object has changed since it was searched")

// Reader returns a log as it is planned. It ends at RestoredEnd, and has no open transaction.
type Reader struct {
	repository *backup.Repository
	topic      *backup.Topic
	log        backup.Log

	// parts are those that are left. Without any, the reader returns the rest of log, which after a part is its ending.
	parts  []part
	offset int64          // at which stored begins
	stored *backup.Reader // nil until it is needed
}

// OpenLog returns a reader that begins with the entry that holds an offset, or with the next one. At the log's start
// it sends no request.
func (t Topic) OpenLog(ctx context.Context, r *backup.Repository, partition int32, offset int64) (*Reader, error) {
	var parts []part
	if t.splices != nil {
		parts = t.splices[partition].parts
	}
	reader := openParts(r, t.Source, t.Source.Logs[partition], parts, offset)
	if err := reader.open(ctx); err != nil {
		return nil, err
	}
	return reader, nil
}

func openParts(r *backup.Repository, t *backup.Topic, l backup.Log, parts []part, offset int64) *Reader {
	for len(parts) > 0 && parts[0].end <= offset {
		parts = parts[1:]
	}
	return &Reader{repository: r, topic: t, log: l, parts: parts, offset: offset}
}

func (r *Reader) open(ctx context.Context) (err error) {
	topic, l := r.topic, r.log
	if len(r.parts) > 0 {
		topic, l = r.parts[0].source.topic, r.parts[0].source.Log
	}
	switch {
	case r.stored != nil, topic == nil:
	case r.offset <= l.Start && r.offset < l.End:
		r.stored = r.repository.NewReader(topic, l)
	default:
		r.stored, err = r.repository.OpenLog(ctx, topic, l, r.offset)
	}
	return err
}

// ReadAhead requests up to count of the next chunks in the background.
func (r *Reader) ReadAhead(ctx context.Context, count int) {
	if r.stored != nil {
		r.stored.ReadAhead(ctx, count)
	}
}

// Close gives up the chunks that were requested early.
func (r *Reader) Close() {
	if r.stored != nil {
		r.stored.Close()
	}
}

// Next returns the next piece, or io.EOF.
func (r *Reader) Next(ctx context.Context, buf *backup.Buffer) (backup.Piece, error) {
	if err := r.open(ctx); err != nil {
		return backup.Piece{}, err
	}
	if r.stored == nil {
		return backup.Piece{Entries: slices.Clone(r.leavePart().added)}, nil
	}
	piece, err := r.stored.Next(ctx, buf)
	if err != nil || len(r.parts) == 0 {
		return piece, err
	}
	for size := 0; size < len(piece.Entries); {
		entry, _, err := batch.NextEntry(piece.Entries[size:])
		if err != nil {
			return backup.Piece{}, err
		}
		if entry.LastOffset()+1 >= r.parts[0].end {
			last, err := r.leavePart().trim(entry)
			piece.Entries = append(piece.Entries[:size], last...)
			return piece, err
		}
		size += entry.Len()
	}
	return piece, nil
}

func (r *Reader) leavePart() part {
	left := r.parts[0]
	r.Close()
	r.stored = nil
	r.parts = r.parts[1:]
	r.offset = left.end
	return left
}

// trim returns what stays of the part's last entry.
func (p part) trim(last batch.Entry) (_ batch.Entry, err error) {
	if last.LastOffset() >= p.cutAt {
		last, err = keepBefore(last, p.cutAt)
		if err != nil {
			return nil, err
		}
	}
	if last == nil || last.LastOffset()+1 != p.end {
		return nil, errChanged
	}
	return last, nil
}

// ListStored returns the stored logs that the plan reads, each with its topic.
func (p *Plan) ListStored() (topics []*backup.Topic) {
	for _, t := range p.Topics {
		if t.splices == nil {
			topics = append(topics, t.Source)
		}
		for _, s := range t.splices {
			for _, part := range s.parts {
				if part.added == nil {
					stored := *part.source.topic
					stored.Logs = []backup.Log{part.source.Log}
					topics = append(topics, &stored)
				}
			}
		}
	}
	return topics
}
